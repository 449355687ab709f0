# shellcheck shell=bash
# https://github.com/bitnami/containers/issues/51959
# The gossip key is encoded in base64 a second time, so it has the wrong length. No server starts.
# shellcheck disable=SC2154,SC2034

cause=CON107
says=(2 'cause Consul reports: .*key size must be 16, 24 or 32 bytes' 'next kubectl edit secret/gossip')

make_state() {
	key=$(openssl rand -base64 32)
	# shellcheck disable=SC2016 # Kubernetes expands the variable
	kube create secret generic gossip --from-literal key="$(printf %s "$key" | base64 -w 0)" &&
		apply_foreign 'container.env += [{name: "GOSSIP_KEY", valueFrom: {secretKeyRef: {name: "gossip", key: "key"}}}]' \
			'-encrypt=$(GOSSIP_KEY)' &&
		until_true 300 on_all log_has 'key size must be'
}

cure() { put_secret gossip key "$key" && replace_pods; }
