#!/usr/bin/env bash
# Servers are spread over nodes and zones. While a client writes, the leader's node loses the network, and then the next
# leader's node is drained. Finally, a node stops and never returns, and the two commands of the manual replace its server.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
needs_default_timers

the_rest_is_long 'nodes that are cut off, drained and lost'
needs_nodes_alone

zone_of() { kubectl get node "$(node_of "$1")" -o jsonpath='{.metadata.labels.topology\.kubernetes\.io/zone}'; } # POD
spread() { # FUNCTION SERVERS: how many servers have each value of the function, in ascending order
	local pod
	for pod in $(first_servers "$2"); do "$1" "$pod" && echo; done | sort | uniq -c | awk '{ print $1 }' | sort -n | xargs
}
is_degraded() { plugin health -n "$namespace"; [ "$code" = 3 ] && [[ $out == *"$1"* ]]; } # TEXT

heals() { # NAME SERVERS
	plugin health -n "$namespace" --wait --timeout 6m
	expect "$1" 0 'HEALTHY' "$2/$2 voters"
	check "$2 voters, none failed" until_true 120 exactly "$2"
}

choose_leader() { # sets $victim, its $node, and an $other server
	victim=$(answer_of leader) && node=$(node_of "$victim") && other=$(other_than "$victim") || exit 1
}

new_namespace nodes
must_deploy
check 'each server is on its own node' test "$(spread node_of 3)" = '1 1 1'
check 'and in its own zone' test "$(spread zone_of 3)" = '1 1 1'
check 'a key is written' until_true 120 consul_in consul-0 kv put greeting hello
measure_start
measure_skip

# ------------------------------------------------------------------------------------------ a node is cut off

has_new_leader() { now=$(leader_of "$other") && [ -n "$now" ] && [ "$now" != "$victim" ]; }
is_not_ready() { kubectl get node "$node" -o json | jq -e 'any(.status.conditions[]; .type == "Ready" and .status != "True")'; }
report_lacks() { [ -n "$out" ] && lacks "$1" echo "$out"; } # PATTERN
asks_health() { # NAME PATTERN
	local began=${EPOCHREALTIME/./}
	plugin health -n "$namespace"
	took=$(((${EPOCHREALTIME/./} - began) / 1000))
	echo "#   health took $took ms"
	expect "$1" 3 '^DEGRADED' "leader $now" "$2"
	check "$1: no advice needs the lost node" report_lacks 'kubectl (logs|exec)|--via exec'
}

choose_leader
lab_node "$node" cut
# It begins before the other servers notice.
plugin health -n "$namespace"
check 'health that runs meanwhile does not show the lost leader as the leader' report_lacks "leader $victim|^$victim .* leader "
check 'another server leads' until_true 120 has_new_leader
asks_health 'health names the lost server' "$victim"
check 'Kubernetes reports the node as NotReady' until_true 180 is_not_ready
asks_health 'health names the lost node' "$victim cannot be reached: node $node is NotReady"
check_time 'that check runs' "$took" 3000
lab_node "$node" join
heals 'healthy by itself after the return of the node' 3
measured "the leader's node is cut off"

# ------------------------------------------------------------------------------------------ a node is drained

drain() { # NODE SECONDS
	kubectl drain "$1" --ignore-daemonsets --delete-emptydir-data --timeout="$2s" --pod-selector=app.kubernetes.io/name=consul
}
has_quorum() { [ "$(voters "$other" | wc -w)" = 2 ] && [ -n "$(leader_of "$other")" ]; }

choose_leader
second_node=$(node_of "$other")
check "the leader's node is drained" drain "$node" 300
check 'the other two servers vote, and one leads' until_true 120 has_quorum
until_true 120 is_degraded "kubectl uncordon $node"
expect 'health names the command that helps' 3 "kubectl uncordon $node"
check 'a second node cannot be drained meanwhile' fails_with 'disruption budget' drain "$second_node" 5
check 'and its server still votes' has_quorum
kubectl uncordon "$second_node" "$node" >/dev/null
heals 'healthy after uncordon' 3
check 'the server is back on the node of its volume' test "$(node_of "$victim")" = "$node"
measured "the leader's node is drained"
measure_stop

plugin scale 5 -n "$namespace" --yes --timeout 6m
expect 'scale 3 -> 5' 0
check 'no node has more than two of five servers' test "$(spread node_of 5)" = '1 2 2'
check 'nor has a zone' test "$(spread zone_of 5)" = '1 2 2'

# --------------------------------------------------------------------------------------- a node never returns

commands() { sed -n '/^## Replace a server on a lost node/,/^## /s/^    kubectl/kubectl/p' src/manual/recover.md; }
# On a terminal, where the question gets a "y".
run_command() { # LINE
	commands | sed "$1!d; s/NODE/$node/; s/consul-1/$victim/; s/-n consul/-n $namespace/" >"$scratch/command"
	PATH=${KUBECTL_CONSUL%/*}:$PATH script -qec "bash -ex $scratch/command" /dev/null <<<y
}
has_key() { [ "$(consul_in "$victim" kv get -stale greeting)" = hello ]; }

# The server that is alone on its node.
read -r victim node < <(for pod in $(first_servers 5); do echo "$pod $(node_of "$pod")"; done | sort -k 2 | uniq -u -f 1) || exit 1
lab_node "$node" stop
check 'health names the server' until_true 120 is_degraded "$victim "
check 'the manual has two commands' test "$(commands | wc -l)" = 2
check 'the node is deleted' run_command 1
advises_replace() { plugin health -n "$namespace"; [[ $out == *"kubectl consul replace $victim"* ]]; }
check 'health advises replace' until_true 300 advises_replace
check 'replace succeeds' run_command 2
heals 'healthy with a new server' 5
check 'it is on another node' lacks "^$node$" node_of "$victim"
check 'it has the data' until_true 120 has_key
