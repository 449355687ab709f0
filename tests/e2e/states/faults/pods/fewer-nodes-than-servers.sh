# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/56
# Three servers require a node each, and a node selector leaves them only one. The user has removed the rule from the
# template and replaced the Pending pods, but the pod that runs still has the rule.
# shellcheck disable=SC2154,SC2034

cause=CON103
says=(2 'CON103 .* consul-. still has the old rule' 'next kubectl delete pod consul-. -n')

apply_on_one_node() { # FILTER
	local node
	node=$(kubectl get nodes -o 'jsonpath={.items[0].metadata.name}')
	apply_foreign "pod.nodeSelector = {\"kubernetes.io/hostname\": \"$node\"} | $1"
}

advises_to_remove_the_rule() {
	plugin health -n "$namespace" -o 'jsonpath={.findings[*].command}'
	grep -q 'kubectl patch statefulset consul .*podAntiAffinity.* && kubectl delete pod consul-. -n' <<<"$out"
}

# With OnDelete, Kubernetes leaves the running pod alone, whichever ordinal it has.
make_state() {
	apply_on_one_node '.set.spec.updateStrategy = {type: "OnDelete"} |
		pod.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution =
		[{topologyKey: "kubernetes.io/hostname", labelSelector: {matchLabels: {app: "consul"}}}]' &&
		until_true 300 advises_to_remove_the_rule &&
		apply_on_one_node '.set.spec.updateStrategy = {type: "OnDelete"}' &&
		until_true 120 has_new_revision &&
		delete_pods --field-selector status.phase=Pending
}

has_new_revision() { kube get statefulset consul -o json | jq -e '.status.updateRevision != .status.currentRevision'; }

cure() { follow_advice; }
