# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/963
# Adapted. A client agent joins through a Service, but has no route to the addresses that the servers advertise.
# shellcheck disable=SC2154,SC2034

cause=CON322
says=(0 'CON322 .* runs an agent at the address of the failed member outside' 'guess the network' 'next kubectl logs outside')

make_state() {
	apply_foreign . && until_true 300 is_settled consul && kube expose service consul --name exposed --port 8301 &&
		kube run outside --image "$E2E_IMAGE" --privileged --env "SERVERS=$(address_of consul-0 consul-1 consul-2)" -- sh -c '
			for server in $SERVERS; do ip route add blackhole "$server"; done
			exec consul agent -data-dir=/tmp -retry-join=exposed -retry-interval=2s "-hcl=disable_update_check = true"'
}

cure() { in_pod outside sh -c 'for server in $SERVERS; do ip route del blackhole "$server"; done'; }
