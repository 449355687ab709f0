#!/usr/bin/env bash
# What newer versions of Kubernetes have, on the real API server: updateStrategy settings of another field manager,
# PodDisruptionBudgets with any selector, sidecars that are init containers.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

set_field() { kubectl -n "$namespace" get statefulset consul -o "jsonpath={$1}"; }
patch_strategy() { # ROLLING-UPDATE, as JSON
	kubectl -n "$namespace" patch statefulset consul --type=merge \
		-p "{\"spec\":{\"updateStrategy\":{\"rollingUpdate\":$1}}}"
}

# budget NAME SELECTOR: one that lets one pod go
budget() {
	kubectl -n "$namespace" apply -f - <<-TXT
		apiVersion: policy/v1
		kind: PodDisruptionBudget
		metadata: {name: $1}
		spec: {maxUnavailable: 1, selector: $2}
	TXT
}

# Whether Kubernetes would evict a server: what kubectl drain asks. Nothing is evicted.
evict() {
	kubectl create --raw "/api/v1/namespaces/$namespace/pods/consul-0/eviction" -f - <<-TXT
		{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "consul-0", "namespace": "$namespace"},
		 "deleteOptions": {"dryRun": ["All"]}}
	TXT
}
refuses_eviction() { grep 'more than one PodDisruptionBudget' <<<"$(evict 2>&1)"; }

# ------------------------------------------------------------- a sidecar that is not ready, meanwhile a cluster starts

new_namespace sidecar
sidecar=$namespace
foreign_manifest "$E2E_IMAGE" | sed -e 's/replicas: 3/replicas: 1/; s/bootstrap-expect=3/bootstrap-expect=1/' \
	-e "s#^      containers:#\
      initContainers:\n\
      - name: shipper\n\
        image: $E2E_IMAGE\n\
        restartPolicy: Always\n\
        command: [sleep, '3600']\n\
        readinessProbe: {exec: {command: ['false']}}\n&#" | kubectl -n "$namespace" apply -f - >/dev/null

new_namespace kubernetes
deploy_ours >"$scratch/deploy" 2>&1 || { cat "$scratch/deploy"; exit 1; }

has_leader() { plugin health -n "$sidecar"; [ "$code" = 3 ]; }
until_true 120 has_leader
expect 'a sidecar that is not ready is named' 3 'not ready: shipper \(a sidecar\)'
kubectl delete namespace "$sidecar" --wait=false >/dev/null

# ------------------------------------------------------------------------------------------------------------- budgets

check 'a second budget, for all pods' budget everything '{}'
check 'Kubernetes refuses to evict a server' until_true 60 refuses_eviction
plugin_until 0 health -n "$namespace"
expect 'health names both budgets' 0 \
	'CON521 2 PodDisruptionBudgets select consul-0, consul-1 and consul-2' 'consul and everything'
kubectl -n "$namespace" delete poddisruptionbudget consul >/dev/null
plugin_until 0 health -n "$namespace"
expect 'the budget for all pods protects the servers' 0 'HEALTHY'
no_word_of_budgets() { ! grep PodDisruptionBudget <<<"$out"; }
check 'and health has nothing to say about it' no_word_of_budgets
budget everything '{matchExpressions: [{key: app.kubernetes.io/name, operator: NotIn, values: [consul]}]}' >/dev/null
plugin_until 0 health -n "$namespace"
expect 'one that excludes the servers does not' 0 'no PodDisruptionBudget protects'

# ------------------------------------------------------------------------------------------------------ updateStrategy

check 'another manager sets maxUnavailable and partition' patch_strategy '{"maxUnavailable":2,"partition":1}'
plugin_until 0 health -n "$namespace"
expect 'health says which servers an update does not reach' 0 'CON523 .* are not rolled out to consul-0'
if [ "$(set_field .spec.updateStrategy.rollingUpdate.maxUnavailable)" = 2 ]; then
	expect 'and how many it stops at once' 0 'CON522 .* stops 2 of 3 servers'
	settings='maxUnavailable 2 and partition 1'
else
	echo '# skipped: this Kubernetes drops maxUnavailable'
	settings='has partition 1'
fi
uids() { kubectl -n "$namespace" get pods -o jsonpath='{.items[*].metadata.uid}'; }
before=$(uids)
plugin deploy -n "$namespace" --dry-run=server
expect 'a dry run of deploy says that it resets them' 0 "$settings" 'statefulset.apps/consul configured'
plugin deploy -n "$namespace" --timeout 6m
expect 'deploy resets them' 0 'statefulset.apps/consul configured' 'HEALTHY'
is_reset() { ! set_field .spec.updateStrategy | grep -E '"maxUnavailable":2|"partition":1'; }
check 'both are gone' is_reset
same_pods() { [ "$(uids)" = "$before" ]; }
check 'no server was restarted for it' same_pods
kubectl delete namespace "$namespace" --wait=false >/dev/null

# A change that replaces servers: Kubernetes refuses a rollingUpdate beside the strategy that deploy needs for that.
new_namespace one
deploy_ours --replicas 1 >"$scratch/deploy" 2>&1 || { cat "$scratch/deploy"; exit 1; }
check 'another manager sets maxUnavailable' patch_strategy '{"maxUnavailable":2}'
echo '{"log_level": "debug"}' >"$scratch/settings.json"
plugin deploy -n "$namespace" --set-config "$scratch/settings.json" --timeout 6m
expect 'deploy replaces the server all the same' 0 'statefulset.apps/consul configured' 'step 1 done' 'HEALTHY'
check 'and resets it' is_reset
