# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/17973
# Adapted. The StatefulSet names an image that cannot be pulled, and the rollout stops at the first server. The lab has
# no registry, so the name points to the node itself.
# shellcheck disable=SC2154,SC2034

cause=CON104
says=(3 'cause Kubernetes reports .*Failed to pull image' 'image .* -> localhost/consul' 'next kubectl rollout undo')

make_state() {
	deploy_ours &&
		kube set image statefulset/consul consul=localhost/consul:latest &&
		until_true 300 pod_is consul-2 '.status.containerStatuses[0].state.waiting.reason | test("ImagePull")'
}

cure() { roll_back; }
