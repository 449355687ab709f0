# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/240
# A server's volume is bound to a place where no node can take its pod. In the report the nodes were replaced; here node
# affinity excludes that node.
# shellcheck disable=SC2154,SC2034

cause=CON103
says=(3 'CON103' 'nodeAffinity' 'next kubectl rollout undo')

make_state() {
	local node
	deploy_ours &&
		node=$(node_of consul-2) &&
		kube patch statefulset consul -p "$(jq -n --arg node "$node" '
			.spec.template.spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms =
				[{matchExpressions: [{key: "kubernetes.io/hostname", operator: "NotIn", values: [$node]}]}]')" &&
		until_true 300 is_unschedulable consul-2
}

cure() { roll_back; }
