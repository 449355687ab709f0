# shellcheck shell=bash
# https://github.com/helm/charts/issues/965
# The StatefulSet is scaled down by too many servers at once, here from three to one. They do not leave raft, and the
# quorum is lost.
# shellcheck disable=SC2154,SC2034

cause=CON401
says=(2 'CON401' 'next kubectl scale statefulset/consul --replicas=3')
also='CON305 CON307' # the removed servers remain members, and other pods can get their addresses

make_state() {
	apply_foreign . &&
		until_true 300 all_vote &&
		kube scale statefulset consul --replicas 1 &&
		until_true 180 has_no_leader consul-0
}

cure() { follow_advice; }
