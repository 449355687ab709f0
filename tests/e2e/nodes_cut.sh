#!/usr/bin/env bash
# The leader's node loses the network while a client writes. Another server leads, health names the lost server and the
# new leader, and all is well again by itself when the node is back. That takes 20 s, and with E2E_LONG=1 a minute or
# more, so that Kubernetes reports the node as NotReady.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

needs_nodes_alone
away=${E2E_LONG:+60} away=${away:-20} # seconds

new_namespace nodes-cut
deploy_ours >"$scratch/deploy" 2>&1 || { cat "$scratch/deploy"; exit 1; }
measure_start
measure_skip

lost=$(answer_of leader)
node=$(node_of "$lost")
survivor=$(other_than "$lost")
new_leader() { now=$(leader_of "$survivor") && [ -n "$now" ] && [ "$now" != "$lost" ]; }
asks_health() { # NAME PATTERN...
	local began=${EPOCHREALTIME/./}
	plugin health -n "$namespace"
	took=$(((${EPOCHREALTIME/./} - began) / 1000))
	echo "#   health took $took ms"
	expect "$1" 3 '^DEGRADED' "leader $now" "${@:2}"
	needs_the_node() { grep -E 'kubectl (logs|exec)|--via exec' <<<"$out"; }
	check "$1: no advice needs the lost node" eval '! needs_the_node'
}
is_not_ready() { [ "$(kubectl get node "$node" -o jsonpath='{.status.conditions[?(@.type=="Ready")].status}')" != True ]; }

cut_at=$SECONDS
lab_node "$node" cut
# It begins before the other servers notice.
plugin health -n "$namespace"
names_lost_leader() { grep -E "leader $lost|^$lost .* leader " <<<"$out"; }
check 'health that runs meanwhile does not show the lost leader as the leader' eval '! names_lost_leader'
check 'another server leads' until_true 60 new_leader
asks_health 'health names the lost server' "$lost"
if [ -n "${E2E_LONG:-}" ]; then
	check 'Kubernetes reports the node as NotReady' until_true 180 is_not_ready
	asks_health 'health names the lost node' "$lost cannot be reached: node $node is NotReady"
	check_time 'within 3 s' test "$took" -lt 3000
fi
is_over() { [ $((SECONDS - cut_at)) -ge "$away" ]; }
until_true "$away" is_over

lab_node "$node" join
plugin health -n "$namespace" --wait --timeout 4m
expect 'healthy by itself after the return of the node' 0 'HEALTHY' '3/3 voters'
check '3 voters, none failed' until_true 60 exactly 3
measured "the leader's node is cut off"
measure_stop
