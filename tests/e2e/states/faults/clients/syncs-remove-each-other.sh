# shellcheck shell=bash
# https://github.com/hashicorp/consul-k8s/issues/860
# Adapted. Another Kubernetes cluster syncs a service with the same tag, and catalog sync removes it again and again. Both
# programs are stand-ins; the log line follows the source of consul-k8s.
# shellcheck disable=SC2154,SC2034,SC2016

options=(--fail-on=clients)
cause=CON614
says=(3 'fault CON614' 'HEALTHY' 'clients sync 1/1 ready' 'deregistering service' 'syncCatalog.k8sTag' 'next kubectl consul exec')

readonly SYNC='while sleep 4; do
	consul catalog services -tags | grep -q "^billing  *$TAG\$" || continue
	consul services deregister -id billing >/dev/null &&
		echo "$(date -u +%FT%TZ) [INFO]  to-consul/sink: deregistering service: service-id=billing"
done'

make_state() {
	apply_single '' &&
		run_application other-cluster 1 CONSUL_HTTP_ADDR=consul:8500 \
			<<<'while sleep 3; do consul services register -name billing -tag k8s; done' &&
		chart_workload Deployment sync sync-catalog "container += {command: [\"sh\", \"-c\", $(jq -Rs . <<<"$SYNC")],
			env: [{name: \"CONSUL_HTTP_ADDR\", value: \"consul:8500\"}, {name: \"TAG\", value: \"k8s\"}]}"
}

cure() { kube set env deployment/sync TAG=east && kube rollout status deployment/sync --timeout 5m; }
