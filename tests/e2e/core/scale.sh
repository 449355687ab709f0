#!/usr/bin/env bash
# scale on a cluster of ours, 3 -> 5 -> 3 -> 1 -> 3, while a client writes all the time. Before 3 -> 1 the leader is moved
# away from consul-0, so that it is among those that go: the process that leads is crashed until another pod's leads.
#
# Without the lab nothing is measured (the pods are not reachable from here): the rest is tested all the same.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
needs_default_timers

what_is_there() {
	kube get statefulset consul -o jsonpath='{.metadata.generation} {.spec.replicas} ' &&
		kube get pods,pvc -o jsonpath='{.items[*].metadata.uid}' &&
		answer_of consul_in consul-0 operator autopilot get-config &&
		answer_of consul_in consul-0 operator raft list-peers | awk '{ print $1, $2, $3, $5 }' | sort # who leads may change at any moment
}

lease_is_held() { [ -n "$(kube get lease consul-kubectl-consul -o jsonpath='{.spec.holderIdentity}')" ]; }

new_namespace scale
must_deploy_plain

before=$(what_is_there) || exit 1
plugin scale 5 -n "$namespace" --dry-run
expect 'scale --dry-run shows the steps' 0 'bootstrap_expect from 3 to 5' 'replicas 3 -> 5'
if [ -z "${E2E_KUBECONFIG:-}" ]; then
	role_for exec-only exec
	CONSUL_HTTP_TOKEN=$token plugin scale 5 -n "$namespace" --yes --kubeconfig "$(tests/lab/lab kubeconfig --as-user exec-only)"
	expect 'a user who may only look is told what is missing' 1 'Forbidden' 'a Role must allow'
fi
check 'none of that changed anything' diff <(echo "$before") <(what_is_there)
plugin scale 3 -n "$namespace" --yes
expect 'scale to the size that it has' 0
check 'it still has 3 voters' exactly 3

measure_start
"$KUBECTL_CONSUL" scale 5 -n "$namespace" --yes --timeout 6m >"$scratch/first" 2>&1 &
first=$!
check 'one run holds the lease' until_true 120 lease_is_held
plugin scale 5 -n "$namespace" --yes
expect 'a second run meanwhile is refused' 4 'another user is making a change'
first_arrives() { wait "$first" || { cat "$scratch/first"; return 1; }; }
check 'scale 3 -> 5' first_arrives
check '5 voters, nobody failed' exactly 5
measured 'scale 3 -> 5'
check 'autopilot has its usual stabilization time' grep -x 'ServerStabilizationTime = 10s' <(what_is_there)

plugin scale 3 -n "$namespace" --yes --timeout 6m --snapshot "$scratch/backup.tgz"
expect 'scale 5 -> 3' 0 'data-consul-3' 'data-consul-4'
check '3 voters, nobody failed' exactly 3
measured 'scale 5 -> 3'
check 'the claims of those that went are kept' test "$(claims)" = "$(echo consul-snapshots data-consul-{0..4})"
in_backup() { tar tzf "$scratch/backup.tgz" | grep -x "$1"; }
check '--snapshot wrote a backup' in_backup state.bin

the_rest_is_long 'scale to one server and back, --delete-claims'
check 'another server than consul-0 leads' until_true 300 crash_until_another_leads
healthy_again
check 'still another server than consul-0 leads' another_leads
measure_skip
plugin scale 1 -n "$namespace" --yes --force --timeout 6m
expect 'scale 3 -> 1, the leader among those that go' 0
check '1 voter, nobody failed' exactly 1
measured 'scale 3 -> 1'

plugin scale 3 -n "$namespace" --yes --timeout 6m
expect 'scale 1 -> 3' 0
check '3 voters again, nobody failed' exactly 3
measured 'scale 1 -> 3'
measure_stop

plugin scale 3 -n "$namespace" --yes --delete-claims --timeout 6m
expect 'the claims that nobody uses are deleted when asked for' 0 'data-consul-3' 'data-consul-4'
only_own() { [ "$(claims)" = "$(echo consul-snapshots data-consul-{0..2})" ]; }
check 'only the claims of the three servers and of the backups are left' until_true 120 only_own
plugin_until 0 health -n "$namespace"
expect 'health after all that' 0 '^HEALTHY' '3/3 voters'
