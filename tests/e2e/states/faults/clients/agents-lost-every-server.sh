# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/9235
# The only server leaves and returns with a new address. The client agents join only when they start, so they stay away.
# shellcheck disable=SC2154,SC2034

options=(--fail-on=clients)
cause=CON606
says=(3 'fault CON606' 'HEALTHY' 'clients agents 0/3 ready' 'next for p in consul-0; do kubectl consul exec .* join')

make_state() {
	apply_single '' '-hcl=leave_on_terminate = true' &&
		chart_workload DaemonSet agents client 'container += {
			args: ["agent", "-data-dir=/tmp/data", "-retry-join=consul", "-retry-interval=2s", "-hcl=disable_update_check = true"],
			readinessProbe: {periodSeconds: 3, timeoutSeconds: 5,
				exec: {command: ["sh", "-c", "wget -qO- http://127.0.0.1:8500/v1/status/leader | grep -q :"]}}}' &&
		kube rollout status daemonset/agents --timeout 5m && delete_pods consul-0
}

cure() { follow_advice && kube rollout status daemonset/agents --timeout 5m; }
