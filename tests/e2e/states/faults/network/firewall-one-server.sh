# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/5006
# A firewall drops all packets between one server and the two others. All pods run.
# shellcheck disable=SC2154,SC2034

cause=CON314
says=(3 'CON314 consul-. is cut off: .* ports 8300 and 8301' 'no NetworkPolicy selects these pods' ' so CON30'
	'next kubectl get pods')

make_state() {
	local own other rule
	deploy_ours && choose_follower && own=$(address_of "$follower") || return
	for other in $(address_of consul-0 consul-1 consul-2); do
		for rule in "-s $own -d $other" "-s $other -d $own"; do
			# shellcheck disable=SC2086 # several words
			[ "$other" = "$own" ] || drop_on "$follower" $rule || return
		done
	done
}

undo() { remove_rules; }
cure() { remove_rules; }
