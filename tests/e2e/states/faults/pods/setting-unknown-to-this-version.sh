# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/18079
# A newer chart writes locality.json, which this Consul does not know. The first server of the rollout does not start.
# shellcheck disable=SC2154,SC2034

cause=CON107
says=(3 'cause Consul reports: .*invalid config key locality' 'configmap/[a-z-]+ was changed' 'next kubectl edit configmap/')

make_state() {
	sed "s#CONSUL_IMAGE#$E2E_IMAGE#" tests/lab/chart_official.yaml | kube apply -f - &&
		until_true 300 is_settled shop-consul-server &&
		kube patch configmap shop-consul-server-config -p '{"data": {"locality.json": "{\"locality\": {\"region\": \"west\"}}"}}' &&
		kube rollout restart statefulset/shop-consul-server &&
		until_true 300 log_has shop-consul-server-2 'invalid config key'
}

cure() {
	kube patch configmap shop-consul-server-config -p '{"data": {"locality.json": null}}' && delete_pods shop-consul-server-2
}
