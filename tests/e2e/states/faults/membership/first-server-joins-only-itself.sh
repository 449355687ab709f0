# shellcheck shell=bash
# https://github.com/bitnami/charts/issues/3626
# All servers join the name of consul-0. When that pod is replaced it joins only itself, and stays outside the cluster.
# shellcheck disable=SC2154,SC2034

cause=CON302
says=(3 'guess it sees no other live server' 'next kubectl exec .* consul join')

apply_joining() { # NAME
	apply_bare 'pod.terminationGracePeriodSeconds = 30' -bootstrap-expect=3 -retry-join="$1.$namespace.svc" \
		'-hcl=leave_on_terminate = true'
}

is_alone() { [ "$(members_that_are alive)" = consul-0 ] && [ "$(voters consul-1)" = 'consul-1 consul-2' ]; }

make_state() {
	apply_joining consul-0.consul && until_true 300 all_vote && delete_pods consul-0 && until_true 300 is_alone
}

cure() { apply_joining consul && delete_pods consul-0; }
