# shellcheck shell=bash
# https://github.com/hashicorp/consul-k8s/issues/2182
# Adapted. A Secret that the pods mount does not exist, here that of the gossip key. A replaced server stays in
# ContainerCreating.
# shellcheck disable=SC2154,SC2034

cause=CON105
says=(3 'cause Kubernetes reports \(FailedMount.*consul-gossip" not found' 'next kubectl get secrets,configmaps')
also=CON530

make_state() {
	deploy_ours &&
		kube get secret consul-gossip -o json | jq '.metadata |= {name, labels}' >"$scratch/secret.json" &&
		kube delete secret consul-gossip &&
		delete_pods consul-2 &&
		until_true 180 event_has 'FailedMount.*consul-gossip.*not found'
}

cure() { kube create -f "$scratch/secret.json"; }
