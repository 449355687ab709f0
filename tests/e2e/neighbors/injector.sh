#!/usr/bin/env bash
# Servers next to the webhook of HashiCorp's connect injector, while the injector is down.
#
# The webhook is a stand-in with the name, failurePolicy and objectSelector of consul-k8s 1.0.9. It is limited to the test's
# namespace, and its Service does not exist. Neither the chart nor the injector runs.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'servers next to the webhook of the connect injector'

webhook=mesh-consul-connect-injector.consul.hashicorp.com

apply_webhook() { # [SELECTOR]: the text of the chart's value connectInject.namespaceSelector
	kubectl apply -f - <<END
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: $namespace
  ownerReferences:
  - {apiVersion: v1, kind: Namespace, name: $namespace, uid: $(kubectl get namespace "$namespace" -o 'jsonpath={.metadata.uid}')}
webhooks:
- name: $webhook
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Fail
  clientConfig: {service: {namespace: $namespace, name: injector}}
  rules: [{apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}]
  objectSelector:
    matchExpressions: [{key: app, operator: NotIn, values: [consul]}]
  namespaceSelector:
    matchLabels: {kubernetes.io/metadata.name: $namespace}
$(sed 's/^/    /' <<<"${1:-}")
END
}
admits_pods() { kube run probe --image "$E2E_IMAGE" --dry-run=server; }
rejects_pods() { fails_with "$webhook" admits_pods; }
webhook_rejects() { apply_webhook && until_true 120 rejects_pods; }
webhook_admits() { apply_webhook "$1" && until_true 120 admits_pods; }

printed_selector() {
	{ echo 'apiVersion: v1' && echo 'kind: Values' && "$KUBECTL_CONSUL" client helm -n "$namespace" 2>/dev/null; } |
		kubectl label --local -f - read=yes -o json | jq -r '.connectInject.namespaceSelector // empty'
}
servers() { kube get pods consul-0 consul-1 consul-2 -o 'jsonpath={.items[*].metadata.uid}'; }
says() { grep -F -- "$1" <(tr -s ' \n' ' ' <<<"$out $err") || { show_last && return 1; }; } # TEXT, however it is wrapped
health_names_webhook() { plugin health -n "$namespace"; says "failed calling webhook \"$webhook\""; }
printed_fix() { grep -o -m 1 'kubectl patch statefulset .*' <<<"$out"$'\n'"$err"; }
run_fix() { [ -n "$1" ] && PATH=$(dirname "$KUBECTL_CONSUL"):$PATH sh -c "$1"; }
agents_run() { "$KUBECTL_CONSUL" client agent -n "$namespace" | kubectl apply -f - && kube rollout status daemonset consul-agent --timeout=5m; }
job_completes() { kube create job manual --from cronjob/consul-snapshot && kube wait --for=condition=complete --timeout=6m job/manual; }

new_namespace injector
check 'three servers with the service mesh are deployed' deploy_ours --mesh
check 'a key is written' consul_in consul-0 kv put before webhook
before=$(servers)

# --------------------------------------------------------------------- values without a namespaceSelector

check 'the webhook rejects pods without the label' webhook_rejects
plugin_until 0 health -n "$namespace" -o wide # advice is only counted during a fault, and no injector serves this webhook
expect 'health warns of the deadlock' 0 "fault CON612 .*$webhook" "CON539 .*$webhook" 'kubectl consul client helm'
plugin restart -n "$namespace" --yes
expect 'restart stops no server, and prints the fix' 4 "webhook \"$webhook\" of HashiCorp" 'kubectl patch statefulset consul'

# ---------------------------------------------------------------------------- the values of client helm

check 'with the values of client helm, the webhook admits every pod of the namespace' webhook_admits "$(printed_selector)"
plugin_until 0 health -n "$namespace"
check 'health no longer warns' test "$code" = 0 -a -z "$(grep CON539 <<<"$out")"
check 'no server has restarted for that' test "$(servers)" = "${before:-none}"

# ------------------------------------------------------------------------------------ one server is missing

check 'the webhook rejects pods again' webhook_rejects
delete_pods consul-0
check 'health quotes the event with the name of the webhook' until_true 300 health_names_webhook
check 'health prints the fix' says 'next kubectl patch statefulset consul'
fix=$(printed_fix)
plugin deploy -n "$namespace"
expect 'deploy refuses' 4
check 'deploy names the webhook' says "webhook \"$webhook\" of HashiCorp"
check 'deploy prints the same fix' test "$(printed_fix)" = "${fix:-none}"
check 'deploy gives no advice on the securityContext' test -z "$(grep securityContext <<<"$out$err")"
check 'the printed fix works while two servers run' run_fix "$fix"
check 'three servers vote' exactly 3
check 'the key is there' test "$(consul_in consul-0 kv get before)" = webhook
check 'Kubernetes updates the pods again' test "$(kube get statefulset consul -o 'jsonpath={.spec.updateStrategy.type}')" = RollingUpdate

# --------------------------------------------------------------------------- the other pods get the label

before=$(servers)
check 'the values of client helm no longer exclude the namespace' prints_nothing printed_selector
plugin deploy -n "$namespace" --preflight --set-config 'log_level = "debug"'
expect 'the pod that checks a configuration is admitted' 0
check 'its check was not left out' test -z "$(grep "$webhook" <<<"$out$err")"
plugin deploy -n "$namespace" --values - <<<'{snapshotSchedule: {storageSize: 100Mi}}'
expect 'a schedule is set up, with a temporary pod' 0
check 'its job completes' job_completes
check 'client agents run' agents_run
plugin deploy -n "$namespace" --values - <<<'{podLabels: {app: consul}, snapshotSchedule: {storageSize: 100Mi}}'
expect 'the label can be added to the values file' 0
check 'no server has restarted for that' test "$(servers)" = "${before:-none}"
check 'the webhook has rejected other pods all the time' rejects_pods
drop_namespace

# -------------------------------------------------------------------------------------------- no server runs

new_namespace injector-deadlock
check 'a single server with ACLs is deployed' deploy_ours --mesh --acls --replicas 1
read_token
check 'a key is written to it' consul_in consul-0 kv put before deadlock
check 'its webhook rejects pods' webhook_rejects
delete_pods consul-0
check 'health names the webhook while no server runs' until_true 300 health_names_webhook
check 'the printed fix ends the deadlock' run_fix "$(printed_fix)"
check 'the key has survived' test "$(consul_in consul-0 kv get before)" = deadlock
