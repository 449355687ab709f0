# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/13190
# Adapted. A server needs more memory to start than its limit allows. The first server of the rollout is killed again and
# again.
# shellcheck disable=SC2154,SC2034

cause=CON107
says=(3 'cause its memory limit is too low' 'limits.memory none ->' 'next kubectl rollout undo')

make_state() {
	deploy_ours &&
		kube set resources statefulset/consul --requests memory=14Mi --limits memory=14Mi &&
		until_true 300 pod_is consul-2 '.status.containerStatuses[0].lastState.terminated.exitCode == 137'
}

cure() { roll_back; }
