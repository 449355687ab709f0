#!/usr/bin/env bash
# Servers join, crash and leave: health, scale and reap.
# shellcheck source=tests/tour/lib.sh
source "$(dirname "$0")/lib.sh"

has_restarted() { [ "$(restarts_of "$1")" -gt 0 ]; }

all_list() { # NUMBER: each of the three servers lists the first NUMBER, and no others
	local pod listed status=0
	for pod in $(first_servers 3); do
		listed=$(consul_in "$pod" members)
		printf '%s lists:\n%s\n' "$pod" "$listed"
		[ "$(awk 'NR > 1 { print $1 }' <<<"$listed" | sort | xargs)" = "$(first_servers "$1")" ] || status=1
	done
	return "$status"
}
all_come_to_list() { until_true 120 all_list "$1" || all_list "$1"; }

# The kubelet may start it again before health has seen it.
health_names() { # POD
	crash "$1" 2>/dev/null
	plugin health -n "$namespace"
	[ "$code" = 3 ] && grep -qE "CON[0-9]+ .*$1" <<<"$out"
}

start_tour members
plugin_until 0 health -n "$namespace"
expect 'health' 0 '^HEALTHY' '3/3 voters' 'tolerates 1 failure'

step 'scale 5' 0 '5/5 voters' -- scale 5 --yes --timeout 6m
check 'raft has 5 voters' exactly 5

check 'health names a crashed server' until_true 300 health_names consul-4
check 'Kubernetes starts it again' until_true 360 has_restarted consul-4
step 'health --wait sees it come back' 0 HEALTHY '5/5 voters' -- health --wait --timeout 6m

step 'scale 3' 0 '3/3 voters' -- scale 3 --yes --timeout 6m --delete-claims
check 'raft has 3 voters again' exactly 3
check 'gossip still lists the two that left' all_come_to_list 5
step 'reap' 0 -- reap --prune --yes --timeout 6m
check 'gossip lists only those three' all_come_to_list 3
