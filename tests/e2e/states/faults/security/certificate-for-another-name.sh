# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/3641
# Adapted. The new certificate of the servers is not valid for server.dc1.consul. Open connections last, but a replaced
# server cannot return to raft.
# shellcheck disable=SC2154,SC2034

cause=CON515
says=(3 'CON515 the certificate of consul-. is not valid for server.dc1.consul .* so CON' 'next kubectl consul rotate certs')
also='CON514 CON526 CON532'

make_state() {
	local wrong
	deploy_ours &&
		wrong=$(reissued_certificate '1 year' consul.example.test) &&
		put_certificate "$wrong" &&
		choose_follower &&
		delete_pods "$follower" &&
		until_true 300 on_any log_has 'certificate is valid for'
}

cure() { follow_advice; }
