# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/588
# The servers encrypt gossip, and a client agent has no key. The servers work, and refuse the client again and again.
# shellcheck disable=SC2154,SC2034

cause=CON313
says=(0 'CON313' 'an agent without a gossip key' 'so CON606' 'next kubectl consul logs --errors')
also=CON606 # until the servers have logged enough errors

run_client() { # [FLAG…]
	kube run client --image "$E2E_IMAGE" -- agent -retry-join="consul.$namespace.svc" -retry-interval=5s \
		'-hcl=disable_update_check = true' "$@"
}

make_state() {
	deploy_ours --no-tls && run_client && until_true 180 on_any log_has 'remote state is not encrypted'
}

cure() { kube delete pod client && run_client -encrypt="$(secret_of consul-gossip 'gossip\.json' | jq -r .encrypt)"; }
