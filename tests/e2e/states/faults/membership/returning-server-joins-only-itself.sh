# shellcheck shell=bash
# https://github.com/bitnami/charts/issues/3626
# Adapted: deploy's servers join the Service's name, which stands for each of them. One leaves and starts again while it cannot
# reach the others. It joins itself, and stays outside the cluster when the network works again.
# shellcheck disable=SC2154,SC2034

cause=CON302
says=(3 'CON302 consul-2 is running, but has left' 'guess it sees no other live server' 'next kubectl exec .* consul join')

has_joined_itself() { pod_is consul-2 '.status.containerStatuses[0].restartCount > 0' && log_has consul-2 'num_agents=1'; }

# A server leaves by UDP, and joins by TCP. Its container starts again at the same address.
make_state() {
	local other
	deploy_ours || return
	for other in $(address_of consul-0 consul-1); do
		drop_on consul-2 -s "$(address_of consul-2)" -d "$other" -p tcp --dport 8301 || return
	done
	in_pod consul-2 kill -TERM 1 && until_true 300 has_joined_itself && remove_rules
}

undo() { remove_rules; }
cure() { follow_advice; }
