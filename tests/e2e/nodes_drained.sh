#!/usr/bin/env bash
# Servers are spread over nodes and zones. Each node is drained in turn while a client writes: the other servers keep the
# quorum, health says what the server waits for, and after `kubectl uncordon` it is a voter again.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

the_rest_is_long 'nodes that are drained'
needs_nodes_alone

pods() { kubectl -n "$namespace" get pods -l app.kubernetes.io/name=consul -o jsonpath='{.items[*].metadata.name}'; }
zone_of() { kubectl get node "$(node_of "$1")" -o jsonpath='{.metadata.labels.topology\.kubernetes\.io/zone}'; } # POD
most_in() { # FUNCTION: how many servers at most have the same value of it
	local pod
	for pod in $(pods); do "$1" "$pod" && echo; done | sort | uniq -c | sort -rn | awk 'NR == 1 { print $1 }'
}

drain() { # NODE SECONDS
	kubectl drain "$1" --ignore-daemonsets --delete-emptydir-data --timeout="$2s" \
		--pod-selector=app.kubernetes.io/name=consul
}
has_quorum() { [ "$(voters "$1" | wc -w)" = 2 ] && [ -n "$(leader_of "$1")" ]; } # POD: as it sees it
health_names_uncordon() { # NODE
	plugin health -n "$namespace"
	[ "$code" = 3 ] && [[ $out == *"kubectl uncordon $1"* ]]
}

drained() { # POD [COMMAND, with another pod as its argument, while the node is drained]
	local pod=$1 node other
	node=$(node_of "$pod")
	other=$(other_than "$pod")
	check "$pod: its node is drained" drain "$node" 120
	check "$pod: the other two servers vote, and one leads" until_true 60 has_quorum "$other"
	check "$pod: health names the command that helps" until_true 60 health_names_uncordon "$node"
	health_names_uncordon "$node" || show_last
	[ -z "${2:-}" ] || "$2" "$other"
	kubectl uncordon "$node" >/dev/null
	plugin health -n "$namespace" --wait --timeout 4m
	expect "$pod: healthy after uncordon" 0 'HEALTHY' '3/3 voters'
	check "$pod: back on the node of its volume" [ "$(node_of "$pod")" = "$node" ]
	measured "the node of $pod is drained"
}

second_drain_is_refused() { # POD
	local node
	node=$(node_of "$1")
	refused() { ! drain "$node" 5 >"$scratch/drain" 2>&1 && grep 'disruption budget' "$scratch/drain"; }
	check 'a second node cannot be drained meanwhile' refused
	check 'and its server still votes' has_quorum "$1"
	kubectl uncordon "$node" >/dev/null
}

new_namespace nodes-drained
deploy_ours >"$scratch/deploy" 2>&1 || { cat "$scratch/deploy"; exit 1; }
check 'each server is on a node of its own' [ "$(most_in node_of)" = 1 ]
check 'and in a zone of its own' [ "$(most_in zone_of)" = 1 ]

measure_start
measure_skip
drained consul-0 second_drain_is_refused
drained consul-1
drained consul-2
measure_stop
plugin scale 5 -n "$namespace" --yes --timeout 6m
expect 'scale 3 -> 5' 0
check 'no node has more than two of five servers' [ "$(most_in node_of)" = 2 ]
check 'nor has a zone' [ "$(most_in zone_of)" = 2 ]
