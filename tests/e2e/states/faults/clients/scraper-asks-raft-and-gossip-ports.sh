# shellcheck shell=bash
# https://github.com/helm/charts/issues/6825
# Adapted. A scraper sends HTTP requests to the ports of raft and gossip. The logs fill with errors about RPC and
# encryption, but nothing is wrong with the servers.
# shellcheck disable=SC2154,SC2034

cause=CON137
says=(0 'notes: Some requests, connections or checks keep failing')
above=CON516 # warnings come before notes

make_state() {
	# shellcheck disable=SC2016 # the pod's variables
	deploy_ours --no-tls &&
		kube run scraper --image "$E2E_IMAGE" -- sh -c 'while sleep 5; do
			for server in consul-0 consul-1 consul-2; do
				for port in 8300 8301; do timeout 3 wget -qO- "http://$server.consul:$port/metrics"; done
			done
		done' &&
		until_true 180 on_all log_has 'unrecognized RPC byte'
}

cure() { kube delete pod scraper; }
