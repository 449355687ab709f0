# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/12487
# Adapted. A gateway holds a blocking query for each of 203 routes, and a server allows 200 connections from one address.
# All further requests of the gateway get 429.
# shellcheck disable=SC2154,SC2034

options=(--deep)
cause=CON609
says=(0 'CON609' 'deployment/gateway holds 20. connections' 'next kubectl consul explain client-at-limit')

run_gateway() {
	run_application gateway 1 "CONSUL_HTTP_ADDR=consul-0.consul.$namespace.svc:8500" <<-'END'
		for route in $(seq 203); do
			while :; do
				wget -qO /dev/null "http://$CONSUL_HTTP_ADDR/v1/kv/routes/$route?index=1&wait=10m"
				sleep 5
			done &
		done
		while sleep 3; do wget -qO /dev/null "http://$CONSUL_HTTP_ADDR/v1/catalog/services" && echo 'services refreshed'; done
	END
}

make_state() {
	kube create configmap consul --from-literal 'extra.json={}' &&
		apply_foreign 'pod.volumes = [{name: "extra", configMap: {name: "consul"}}] |
			container.volumeMounts += [{name: "extra", mountPath: "/consul/extra"}]' -config-file=/consul/extra/extra.json &&
		until_true 300 is_settled consul && run_gateway && until_true 120 last_said gateway ' 429 '
}

reload_limit() { in_pod "$1" grep -q limits /consul/extra/extra.json && consul_in "$1" reload; } # POD

# A changed pod makes the kubelet renew its volumes at once.
cure() {
	kube create configmap consul --from-literal 'extra.json={"limits": {"http_max_conns_per_client": 1000}}' --dry-run=client -o json |
		kube replace -f - &&
		kube annotate pod -l app=consul "test/renewed=$EPOCHSECONDS" &&
		until_true 180 on_all reload_limit && until_true 120 last_said gateway refreshed
}
