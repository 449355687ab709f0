# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/5006
# Adapted. A NetworkPolicy keeps the servers apart, soon after a change of the log level. Rules stand for the policy, which
# the lab does not enforce.
# shellcheck disable=SC2154,SC2034

cause=CON314
says=(2 'CON314 .* timed out' 'next kubectl describe networkpolicy closed')
also=CON318 # until the connections time out

make_state() {
	deploy_ours && deploy_ours --set-config 'log_level = "INFO"' &&
		jq -n '{apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: {name: "closed"}, spec: {podSelector: {}}}' |
		kube apply -f - && drop_between_servers tcp 8300
}

undo() { remove_rules; }
cure() { follow_advice && kube delete networkpolicy closed && remove_rules; }
