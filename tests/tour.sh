#!/usr/bin/env bash
# The tour of `make test`: the main commands, one after the other on one cluster with TLS and ACLs. It must pass with every
# Consul that the demo may have. tests/e2e has the details of each command.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/e2e/lib.sh"

# A step that has failed leaves a cluster on which the next ones would only wait for their deadlines.
step() { # NAME CODE PATTERN… -- ARGUMENT…
	local expected=()
	while [ "$1" != -- ]; do expected+=("$1") && shift; done
	[ "$failures" -eq 0 ] || { echo '# skipped after that failure: the rest of the tour' && exit 1; }
	plugin "${@:2}" -n "$namespace"
	expect "${expected[@]}"
}

put() { consul_in consul-0 kv put greeting "$1"; }
has() { [ "$(consul_in consul-0 kv get greeting)" = "$1" ]; }
restarts_of() { kube get pod "$1" -o jsonpath='{.status.containerStatuses[0].restartCount}'; }
has_restarted() { [ "$(restarts_of "$1")" -gt 0 ]; }
is_denied() { fails_with 'response code: 403' in_pod consul-0 consul kv put greeting anonymous; }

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

new_namespace tour
echo "# Consul ${E2E_IMAGE##*:}, Kubernetes $(kubectl get nodes -o 'jsonpath={.items[0].status.nodeInfo.kubeletVersion}')"

step 'deploy' 0 HEALTHY -- deploy --image "$E2E_IMAGE" --storage-size 1Gi --acls --timeout 6m
read_token
check 'raft has 3 voters' exactly 3
check 'a key is written with the token' until_true 120 put hello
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

step 'snapshot save' 0 '^keys +1$' -- snapshot save "$scratch/consul.snap"
check 'the key is changed' until_true 120 put changed
step 'snapshot restore' 0 '^snapshot restored' -- snapshot restore "$scratch/consul.snap" --yes
check 'the key has its saved value' until_true 120 has hello

check 'consul-1 has the whole log' until_true 120 same_log consul-1 "$(answer_of leader)"
lose consul-0 consul-2
step 'recover' 0 HEALTHY -- recover --yes
check 'raft has 3 voters after that' until_true 120 exactly 3
check 'the key has survived' until_true 120 has hello
check 'a write still needs a token' until_true 120 is_denied
