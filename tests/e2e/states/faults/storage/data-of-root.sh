# shellcheck shell=bash
# https://github.com/hashicorp/consul-k8s/issues/941
# Servers that ran as root get another user, on volumes whose owner Kubernetes does not change.
# shellcheck disable=SC2154,SC2034

cause=CON107
says=(3 'cause Consul reports: .*permission denied' 'only consul-2 has the new pod template, which was changed .* by kubectl-patch: securityContext.runAsUser 0 -> 100'
	'next kubectl rollout undo')

make_state() {
	apply_foreign 'pod.securityContext = {runAsUser: 0} | container.command = ["consul"]' && until_true 300 is_settled consul &&
		kube patch statefulset consul -p '{"spec": {"template": {"spec": {"securityContext": {"runAsUser": 100}}}}}'
}

cure() { follow_advice; }
