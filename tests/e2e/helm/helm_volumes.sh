#!/usr/bin/env bash
# A release loses two volumes, and is recovered although no token works.
# Larger volumes for a release, in the manual's way: Helm changes the claim template, and `replace --all` the volumes.
# shellcheck source=tests/e2e/support/helm/lib.sh
source "$(dirname "$0")/../support/helm/lib.sh"

the_rest_is_long 'lost volumes and larger volumes of a release'

new_namespace helm-volumes
install_release
finds 'Success' exec -n "$namespace" kv put kept yes

# A new release has the token only in its Raft log, which a server applies only under a leader.
lose_two
check 'the survivor restarts, and knows no token' until_true 300 fails_with 'ACL not found' consul_in "$servers-0" info
check 'health says so' until_true 300 now_says "deny access to $servers-0, " health
recovers

kc_until 0 health
before=$(pod_uids)
kube delete statefulset "$servers" --cascade=orphan >/dev/null
class=''
if [ -z "${E2E_KUBECONFIG:-}" ]; then add_expanding_class >/dev/null && class=$namespace || exit 1; fi
check 'Helm creates the StatefulSet again' set_values "server.storage=2Gi,server.storageClass=$class"
kc_until 0 health
check 'no server restarts for that' test "$(pod_uids)" = "${before:?}"
owned=$(as_owned)

check 'replace --all asks on a terminal, and succeeds' paste "kubectl consul replace --all -n $namespace --timeout 12m"
of_claims() { kube get pvc -o "jsonpath={.items[*].$1}"; } # FIELD
check 'all volumes are larger' test "$(of_claims status.capacity.storage)" = '2Gi 2Gi 2Gi'
[ -z "$class" ] || check 'and have the new class' test "$(of_claims spec.storageClassName)" = "$class $class $class"
for i in 0 1 2; do check "$servers-$i has the key" test "$(consul_in "$servers-$i" kv get -stale kept)" = yes; done
check 'the StatefulSet is as Helm left it' diff <(echo "${owned:?}") <(as_owned)

check 'health reports that the agent tokens went with the volumes' until_true 300 now_says 'CON136 .*next +helm upgrade' health
check 'the printed command runs the ACL hook' paste "$(grep CON136 <<<"$out" | grep -om 1 'helm upgrade .*--reuse-values')"
check 'CON136: the servers have their tokens again' until_true 300 eval 'kc_ends_with 0 health && ! says "blocked by ACLs"'
expect 'the cluster is healthy' 0 '^HEALTHY' '3/3 voters'
