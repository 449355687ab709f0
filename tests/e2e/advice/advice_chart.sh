#!/usr/bin/env bash
# Advice about HashiCorp's chart. Helm is real. The charts, the injector and its webhook are stand-ins.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"

helm_program=$(tests/e2e/support/helm/get 4) || { echo "# skipped: all tests with Helm, because $helm_program" && exit 0; }
export HELM_CACHE_HOME=$scratch/helm HELM_CONFIG_HOME=$scratch/helm HELM_DATA_HOME=$scratch/helm
ln -s "$helm_program" "$scratch/bin/helm"

# Printed commands run in $scratch, where Helm then finds this chart as hashicorp/consul.
install_chart() { # DIRECTORY RELEASE VALUES
	mkdir -p "$scratch/hashicorp" && ln -sfn "$PWD/$1" "$scratch/hashicorp/consul" && helm install "$2" "$1" -n "$namespace" --set "$3"
}

# --------------------------------------------------------------------------------------------------- ACL job

has_job_failed() { kube wait --for condition=Failed --timeout 5m job --all; }

fail_job() {
	put_secret job-settings CONSUL_HTTP_ADDR consul:1 && consul_in consul-0 kv delete initialized &&
		install_chart tests/e2e/support/advice/chart mesh "image=$E2E_IMAGE" && has_job_failed &&
		chart_workload Deployment sync sync-catalog \
			'container.args = ["sh", "-c", "consul kv get -http-addr consul:8500 initialized && exec sleep 86400"]' &&
		put_secret job-settings CONSUL_HTTP_ADDR consul:8500
}

upgrade_release() { follow_page CON615 'helm upgrade' RELEASE=mesh VERSION=0.1.0; }
controller_starts() { kube rollout status deployment/sync --timeout 8m && eventually is_healthy_without CON615 --fail-on=clients; }

page_deletes_the_same_job() {
	local job
	eventually reports CON615 delete && job=$(advice_target) &&
		page_advises CON615 'delete job' NAME=mesh-consul-server-acl-init && [ "$(advice_target)" = "$job" ]
}

acl_job() {
	given apply_one ''
	given kube create secret generic job-settings
	given fail_job
	check 'an upgrade alone does not run the job again' eval 'upgrade_release && has_job_failed'
	check "CON615: the page's command deletes the same job" page_deletes_the_same_job
	check 'CON615: the printed deletion and an upgrade run the job' \
		eval 'eventually reports CON615 delete && follow && upgrade_release && controller_starts'

	given helm uninstall mesh -n "$namespace" --wait
	given kube delete deployment sync
}

# --------------------------------------------------------------------------------------------------- webhook

# As in the chart, the webhook for pods is not the first. No program serves it: the condition "false", with which the API
# server skips the call, stands for an injector that responds.
apply_webhooks() { # true|false
	jq -n --arg space "$namespace" --arg name "$configuration" --arg condition "$1" '
		def webhook($name; $group; $resource): {
			name: "\($name).consul.hashicorp.com", failurePolicy: "Fail", sideEffects: "None", admissionReviewVersions: ["v1"],
			clientConfig: {service: {namespace: $space, name: "injector"}},
			namespaceSelector: {matchLabels: {"kubernetes.io/metadata.name": $space}}, objectSelector: {matchLabels: {app: "shop"}},
			matchConditions: [{name: "unreachable", expression: $condition}],
			rules: [{operations: ["CREATE"], apiGroups: [$group], apiVersions: ["*"], resources: [$resource]}]};
		{apiVersion: "admissionregistration.k8s.io/v1", kind: "MutatingWebhookConfiguration", metadata: {name: $name},
			webhooks: [webhook("mutate-proxydefaults"; "consul.hashicorp.com"; "proxydefaults"), webhook($name; ""; "pods")]}' |
		kubectl apply -f -
}

admits_pods() { kube run probe --image "$E2E_IMAGE" --labels app=shop --dry-run=server; }
block_pods() { apply_webhooks true && eventually fails_with 'failed calling webhook' admits_pods; }
policies() { kubectl get mutatingwebhookconfiguration "$configuration" -o 'jsonpath={.webhooks[*].failurePolicy}'; }

has_newer_injector() { # PATTERN
	delete_pods -l component=connect-injector && kube rollout status deployment/injector --timeout 5m && reports CON612 "$1"
}

create_shop() { # KIND
	chart_workload "$1" shop none '(.metadata.labels, .spec.selector.matchLabels, .spec.template.metadata.labels) = {app: "shop"}'
}

retries_pod() { # KIND PATTERN
	block_pods && create_shop "$1" &&
		eventually has_newer_injector "$2" && apply_webhooks false && eventually admits_pods && follow &&
		kube rollout status "$1/shop" --timeout 5m && eventually is_healthy_without CON612 && kube delete "$1/shop"
}

# The API server calls itself instead of the injector, and so gets a certificate that it does not trust. The certificate
# manager is a stand-in: the test repairs the webhook once that Deployment has a new pod.
trusts_injector_again() {
	local port manager=mesh-consul-webhook-cert-manager
	port=$(kubectl get endpointslice kubernetes -n default -o 'jsonpath={.ports[0].port}') &&
		kube create service externalname injector --external-name localhost &&
		chart_workload Deployment "$manager" webhook-cert-manager . && kube rollout status "deployment/$manager" --timeout 5m &&
		apply_webhooks true && kubectl patch mutatingwebhookconfiguration "$configuration" --type json \
		-p '[{"op": "replace", "path": "/webhooks/1/clientConfig/service/port", "value": '"$port"'}]' &&
		eventually fails_with x509 admits_pods && create_shop Deployment &&
		eventually reports CON612 "rollout restart deployment/$manager" && follow &&
		kube rollout status "deployment/$manager" --revision 2 --timeout 5m && apply_webhooks false &&
		kube rollout status deployment/shop --timeout 10m && eventually is_healthy_without CON612
}

webhook() {
	configuration=$namespace-consul-connect-injector
	at_exit "kubectl delete mutatingwebhookconfiguration $configuration --ignore-not-found >/dev/null"
	given apply_one ''
	given block_pods
	check "CON612: the page's patch lets pods start" \
		eval 'follow_page CON612 patch "NAME=$configuration" "WEBHOOK=$configuration.consul.hashicorp.com" && eventually admits_pods'
	check 'the patch changes no other webhook' test "$(policies)" = 'Fail Ignore'

	given block_pods
	check 'CON612: a webhook without an injector is deleted' eval 'finding_cures CON612 delete && eventually admits_pods'

	given block_pods
	given chart_workload Deployment injector connect-injector '.spec.replicas = 0'
	check 'CON612: a stopped injector is started' \
		eval 'finding_cures CON612 scale && kube rollout status deployment/injector --timeout 5m'
	check 'CON612: a Deployment gets its rejected pod' retries_pod Deployment 'rollout restart'
	check 'CON612: a StatefulSet gets its rejected pod' retries_pod StatefulSet annotate
	check 'CON612: the certificate manager is restarted' trusts_injector_again
}

# --------------------------------------------------------------------------------------------------- release

set_values() { helm upgrade m tests/e2e/helm/chart -n "$namespace" --reuse-values --set "$1"; } # VALUES
scale_by_hand() { kube scale statefulset m-consul-server --replicas "$1" && eventually has_voters "$1"; } # REPLICAS
has_voters() { [ "$(voters m-consul-server-0 | wc -w)" = "$1" ]; } # NUMBER

release() {
	given install_chart tests/e2e/helm/chart m "server.image=$E2E_IMAGE,server.affinity=podAntiAffinity:
  requiredDuringSchedulingIgnoredDuringExecution:
  - topologyKey: kubernetes.io/os
    labelSelector: {matchLabels: {component: server}}"
	check 'CON103: Helm removes the anti-affinity, and the pods are replaced' finding_cures CON103 'helm upgrade.*delete pod'
	given eventually succeeds health
	given scale_by_hand 4
	check "CON542: scale returns to Helm's number" page_cures CON542 'consul scale' 'scale=scale 3'

	given scale_by_hand 4
	given scale_by_hand 3
	check 'CON543: scale returns the field to Helm' page_cures CON543 'consul scale' N=3

	given set_values server.logLevel=wrong
	check 'CON107: Helm rolls back a setting' finding_cures CON107 'helm rollback'

	ours uninstall --yes
	expect 'uninstall refers to Helm' 1 'helm uninstall'
	check 'Helm removes the servers' eval 'helm uninstall m -n "$namespace" && eventually has_no statefulsets,pods'
}

limits() {
	given install_chart tests/e2e/helm/chart m "server.image=$E2E_IMAGE,server.replicas=1,server.resources.limits.memory=200Mi"
	given eventually succeeds health
	given use_memory m-consul-server-0
	check 'CON132: Helm and a restart raise the memory limit' eval 'finding_cures CON132 "helm upgrade.*consul restart" --deep &&
		use_memory m-consul-server-0 && eventually is_healthy_without CON132 --deep'
}

[ $# -gt 0 ] || set -- acl_job+webhook release limits
run_parts "$@"
