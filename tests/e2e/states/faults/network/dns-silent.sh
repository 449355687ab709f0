# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/620
# The cluster's DNS does not answer the pods, so new servers never find each other.
# shellcheck disable=SC2154,SC2034

cause=CON315
says=(2 'CON315 none of the host names in retry_join can be resolved' 'failed: no response' 'i/o timeout' ' so CON402'
	'next kubectl get pods -A')

# The init container holds Consul back until the rules for its pod's address are there.
has_address() { [ -n "$(address_of "$1")" ] && kube exec "$1" -c gate -- true; }
make_state() {
	local pod protocol
	apply_foreign 'pod.initContainers = [{name: "gate", image: $image, volumeMounts: container.volumeMounts,
		command: ["sh", "-c", "until [ -e /consul/data/go ]; do sleep 1; done"]}]' || return
	for pod in consul-0 consul-1 consul-2; do
		until_true 300 has_address "$pod" || return
		for protocol in udp tcp; do drop_on "$pod" -s "$(address_of "$pod")" -p "$protocol" --dport 53 || return; done
		kube exec "$pod" -c gate -- touch /consul/data/go || true
	done
}

undo() { remove_rules; }
cure() { remove_rules; }
