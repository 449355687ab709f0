# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/287
# Adapted. The gossip key is under `data` instead of `stringData`, so the servers receive its decoded bytes.
# shellcheck disable=SC2154,SC2034

cause=CON107
says=(2 'invalid key: illegal base64 data .* the key "key" of secret/gossip.* under stringData' 'next kubectl edit secret/gossip')

make_state() {
	# shellcheck disable=SC2016 # Kubernetes expands the variable
	kube create secret generic gossip --from-literal key='these 32 bytes are the test key!' &&
		apply_foreign 'container.env += [{name: "KEY", valueFrom: {secretKeyRef: {name: "gossip", key: "key"}}}]' '-encrypt=$(KEY)' &&
		until_true 300 on_all log_has 'invalid key'
}

cure() { KUBE_EDITOR='sed -i s/^data:/stringData:/' follow_advice; }
