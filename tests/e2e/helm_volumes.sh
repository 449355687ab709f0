#!/usr/bin/env bash
# Larger volumes for a release, in the manual's way: Helm changes the claim template, and `replace --all` the volumes.
# shellcheck source=tests/e2e/helm/lib.sh
source "$(dirname "$0")/helm/lib.sh"

the_rest_is_long 'larger volumes for a release'

new_namespace helm-volumes
install_release
finds 'Success' exec -n "$namespace" kv put kept yes
before=$(pod_uids)
kubectl -n "$namespace" delete statefulset "$servers" --cascade=orphan >/dev/null
check 'Helm creates the StatefulSet again' set_values server.storage=2Gi
kc_until 0 health
check 'no server restarts for that' test "$(pod_uids)" = "$before"
owned=$(as_owned)

check 'replace --all asks on a terminal, and succeeds' paste "kubectl consul replace --all -n $namespace --timeout 12m"
sizes() { kubectl -n "$namespace" get pvc -o jsonpath='{.items[*].status.capacity.storage}'; }
check 'all volumes are larger' test "$(sizes)" = '2Gi 2Gi 2Gi'
for i in 0 1 2; do check "$servers-$i has the key" test "$(consul_in "$servers-$i" kv get -stale kept)" = yes; done
check 'the StatefulSet is as Helm left it' diff <(echo "$owned") <(as_owned)
kc_until 0 health
expect 'the cluster is healthy' 0 '^HEALTHY' '3/3 voters'
