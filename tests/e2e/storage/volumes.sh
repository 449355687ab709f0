#!/usr/bin/env bash
# Servers get new or larger volumes while a client writes: `replace`, and `deploy --storage-size` and `--storage-class`.
# In one run with E2E_LONG=1 (three Consul 1.14 servers, little data, a busy machine), a client that wrote every 50 ms
# was blocked for at most 0.4 seconds, and no acknowledged write was lost.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
needs_default_timers
the_rest_is_long 'new and larger volumes'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's volumes can be damaged and expanded"; exit 0; }

ours() { plugin "$@" -n "$namespace" --timeout 15m; }
uids() { kube get "$@" -o 'custom-columns=NAME:.metadata.name,UID:.metadata.uid'; }
volumes() { kube get pvc -o json | jq -r '[.items[] | "\(.status.capacity.storage) \(.spec.storageClassName)"] | unique[]'; }
template() { kube get statefulset consul -o json | jq -r '.spec.volumeClaimTemplates[0].spec.resources.requests.storage'; }
has_key() { [ "$(consul_in "$1" kv get -stale kept)" = yes ]; }
all_have_key() { has_key consul-0 && has_key consul-1 && has_key consul-2; }

# Ends the command with SIGKILL when it has printed this.
killed_at() { # PATTERN ARGUMENT…
	local pid
	rm -f "$scratch/killed"
	"$KUBECTL_CONSUL" "${@:2}" -n "$namespace" >"$scratch/killed" 2>&1 &
	pid=$!
	until grep -qE "$1" "$scratch/killed"; do kill -0 "$pid" || { cat "$scratch/killed" && return 1; }; sleep 0.02; done
	kill -KILL "$pid"
	wait "$pid"
	kube delete lease consul-kubectl-consul # else the next run waits for its end
}

new_namespace volumes
must_deploy --acls --set-config 'node_meta { rack = "r7" }'
read_token
until_true 120 consul_in consul-0 kv put kept yes
measure_start
measure_skip

victim=$(other_than "$(leader)")
before=$(uids pvc "data-$victim") || exit 1
ours replace "$victim" --dry-run
expect 'replace shows its steps' 0 "delete PVC data-$victim" "replace $victim"
check 'and changes nothing' test "$(uids pvc "data-$victim")" = "$before"
role_for reader portforward
ours replace "$victim" --yes --as reader
expect 'no claim goes without the right to delete its pod' 4 'do not have permission to delete'
ours replace "$victim" --yes
expect_success 'a follower is replaced'
check 'it has another claim' lacks "${before##* }" uids pvc "data-$victim"
check 'and the data' until_true 120 has_key "$victim"
check '3 voters, none failed' until_true 120 exactly 3
measured 'a follower is replaced'
ours deploy --storage-size 500Mi --yes
expect 'volumes do not shrink' 4 'cannot shrink'
ours deploy --storage-class "none-$$" --yes
expect 'a class that does not exist is refused' 4 'does not exist'

victim=$(other_than "$(leader)")
in_pod "$victim" sh -c 'dd if=/dev/urandom of=/consul/data/raft/new bs=4096 count=16 && mv /consul/data/raft/new /consul/data/raft/raft.db' 2>/dev/null
crash "$victim"
advises() { plugin health -n "$namespace"; grep -q "kubectl consul replace $victim" <<<"$out"; }
check 'for a damaged disk health prints replace' until_true 300 advises
ours replace "$(other_than "$victim")" --yes
expect 'no other server is replaced meanwhile' 4 "$victim"
check 'replace is killed between claim and pod' killed_at 'step 2' replace "$victim" --yes
ours replace "$victim" --yes
expect_success 'the same command continues'
check 'the former id is out of raft' until_true 120 exactly 3
check 'the server has the data' until_true 120 has_key "$victim"
measured 'a damaged server is replaced'

pods=$(uids pods) || exit 1
ours deploy --storage-size 2Gi
expect 'deploy shows the plan, and asks' 1 'delete data-consul-0, data-consul-1 and data-consul-2' '--yes'
add_expanding_class
change=(deploy --storage-size 2Gi --storage-class "$namespace" --yes)
check 'deploy is killed while there is no StatefulSet' killed_at 'deleted, without its pods' "${change[@]}"
check 'no pod has ended' test "$(uids pods)" = "$pods"
ours "${change[@]}"
expect_success 'the same command replaces the servers'
check 'volumes and template have the size, and the volumes have the class' test "$(volumes) $(template)" = "2Gi $namespace 2Gi"
check 'all servers have the data' until_true 120 all_have_key
check 'that is not reported as a loss' until_true 300 lacks 'CON12[45]' "$KUBECTL_CONSUL" health -n "$namespace" -o json
measured 'another size and class, by replacing'

retention() { kube get statefulset consul -o jsonpath='{.spec.persistentVolumeClaimRetentionPolicy.whenDeleted}'; }
kube patch statefulset consul -p '{"spec":{"persistentVolumeClaimRetentionPolicy":{"whenDeleted":"Delete"}}}' >/dev/null 2>&1
retention_before=$(retention) || exit 1 # This is empty on a Kubernetes that has no such policy.
before=$(uids pods,pvc) || exit 1
drive 3Gi &
ours deploy --storage-size 3Gi --yes
wait $!
expect_success 'a class that expands'
check 'volumes and template have the size' test "$(volumes) $(template)" = "3Gi $namespace 3Gi"
check 'pods and claims are the same' diff <(echo "$before") <(uids pods,pvc)
check 'the PVC retention policy is kept' test "$(retention)" = "$retention_before"
measured 'another size, by expansion'
measure_stop
check 'the settings are kept' grep -q r7 <(kube get pod consul-0 -o yaml)
check 'a request without a token is refused' fails_with 'Permission denied' in_pod consul-0 consul kv get kept

# The followers' data moves to 40 MiB of memory, which is then filled.
mapfile -t followers < <(first_servers 3 | tr ' ' '\n' | grep -v "^$(leader)$")
for pod in "${followers[@]}"; do
	directory=$(directory_of "$pod")
	on_node "$pod" mount -t tmpfs -o size=40m,mode=777 tmpfs "$directory"
	ours restart "$pod" --yes
	ours health --wait
done
for pod in "${followers[@]}"; do in_pod "$pod" sh -c 'head -c 50000000 /dev/zero >/consul/data/filler' 2>/dev/null; done
big() { consul_in "$(leader)" kv put big "$(head -c 90000 /dev/urandom | base64 -w 0)"; }
is_stalled() { timeout 10 bash -c "$(declare -f big kube consul_in leader leader_of); namespace=$namespace token=$token; big"; plugin health -n "$namespace"; grep -q 'CON130\|CON414' <<<"$out"; }
check 'full volumes' until_true 300 is_stalled
check 'health prints the command that enlarges them' grep -q 'kubectl consul deploy --storage-size 6Gi' <<<"$out"
enlarge() { [[ " ${followers[*]} " != *" $1 "* ]] || on_node "$1" mount -o remount,size=200m "$(directory_of "$1")"; }
drive 6Gi enlarge &
ours deploy --storage-size 6Gi --yes
wait $!
expect_success 'that command works without a quorum that can write'
healthy_again
check 'and the cluster takes writes' until_true 120 big
for pod in "${followers[@]}"; do on_node "$pod" umount -l "$(directory_of "$pod")"; done
