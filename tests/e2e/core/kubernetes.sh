#!/usr/bin/env bash
# What newer versions of Kubernetes have, on the real API server: updateStrategy settings of another field manager,
# PodDisruptionBudgets with any selector, sidecars that are init containers.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'budgets, sidecars and update strategies'

set_field() { kube get statefulset consul -o "jsonpath={$1}"; }
patch_strategy() { # ROLLING-UPDATE, as JSON
	kube patch statefulset consul --type=merge \
		-p "{\"spec\":{\"updateStrategy\":{\"rollingUpdate\":$1}}}"
}

# budget NAME SELECTOR: one that lets one pod go
budget() {
	kube apply -f - <<-TXT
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
refuses_eviction() { fails_with 'more than one PodDisruptionBudget' evict; }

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
        readinessProbe: {exec: {command: ['false']}}\n&#" | kube apply -f - >/dev/null

new_namespace kubernetes
must_deploy

plugin_until 3 health -n "$sidecar"
expect 'a sidecar that is not ready is named' 3 'not ready: shipper \(a sidecar\)'
kubectl delete namespace "$sidecar" --wait=false >/dev/null

# ------------------------------------------------------------------------------------------------------------- budgets

check 'a second budget, for all pods' budget everything '{}'
check 'Kubernetes refuses to evict a server' until_true 60 refuses_eviction
plugin_until 0 health -n "$namespace"
expect 'health names both budgets' 0 'CON521 .*consul-0, consul-1 and consul-2' 'consul and everything'
kube delete poddisruptionbudget consul >/dev/null
plugin_until 0 health -n "$namespace"
expect 'the budget for all pods protects the servers' 0 'HEALTHY'
check 'and health has nothing to say about it' lacks PodDisruptionBudget cat "$scratch/out"
budget everything '{matchExpressions: [{key: app.kubernetes.io/name, operator: NotIn, values: [consul]}]}' >/dev/null
plugin_until 0 health -n "$namespace"
expect 'one that excludes the servers does not' 0 CON504

# ------------------------------------------------------------------------------------------------------ updateStrategy

check 'another manager sets maxUnavailable and partition' patch_strategy '{"maxUnavailable":2,"partition":1}'
plugin_until 0 health -n "$namespace"
out=$(tr -s ' \n' ' ' <<<"$out") expect 'health says which servers an update does not reach' 0 \
	'CON523 future updates .* rolled out to consul-0 cause'
if [ "$(set_field .spec.updateStrategy.rollingUpdate.maxUnavailable)" = 2 ]; then
	expect 'and how many it stops at once' 0 'CON522 .* 2 of 3'
	settings='maxUnavailable 2 and partition 1'
else
	echo '# skipped: this Kubernetes drops maxUnavailable'
	settings='has partition 1'
fi
uids() { kube get pods -o jsonpath='{.items[*].metadata.uid}'; }
before=$(uids) || exit 1
plugin deploy -n "$namespace" --dry-run=server
expect 'a dry run of deploy says that it resets them' 0 "$settings" 'statefulset.apps/consul configured'
plugin deploy -n "$namespace" --timeout 6m
expect 'deploy resets them' 0 'statefulset.apps/consul configured' 'HEALTHY'
is_reset() { lacks '"maxUnavailable":2|"partition":1' set_field .spec.updateStrategy; }
check 'both are gone' is_reset
check 'no server was restarted for it' test "$(uids)" = "$before"

drop_namespace

# A change that replaces servers: Kubernetes refuses a rollingUpdate beside the strategy that deploy needs for that.
new_namespace one
must_deploy --replicas 1
check 'another manager sets maxUnavailable' patch_strategy '{"maxUnavailable":2}'
echo '{"log_level": "debug"}' >"$scratch/settings.json"
plugin deploy -n "$namespace" --set-config "$scratch/settings.json" --timeout 6m
expect 'deploy replaces the server all the same' 0 'statefulset.apps/consul configured' 'step 1 done' 'HEALTHY'
check 'and resets it' is_reset
