# shellcheck shell=bash
# https://github.com/dukelyuu/deploy-consul-on-kubernetes/issues/2
# The servers' certificate has expired. After a restart they refuse each other's connections, and elect no leader.
# shellcheck disable=SC2154,SC2034

cause=CON513
says=(2 'CON513 .* so CON402' 'next kubectl consul rotate certs')

make_state() {
	local expired
	deploy_ours &&
		expired=$(reissued_certificate '1 hour ago' server.dc1.consul) &&
		put_certificate "$expired" &&
		on_all interrupt &&
		until_true 300 on_all has_no_leader &&
		until_true 300 on_any log_has 'certificate has expired'
}

cure() { follow_advice; }
