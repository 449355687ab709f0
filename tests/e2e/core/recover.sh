#!/usr/bin/env bash
# Servers lost for good, with their data: health points to recover, recover names who is left, and brings the cluster back with
# everything that they had. single.sh has the refusals while all servers restart, and with two peer sets.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
needs_default_timers

write_keys() { # FOLDER NUMBER: FOLDER/1 …, one after the other
	kube exec -i consul-1 -- sh -c '
		read -r CONSUL_HTTP_TOKEN && [ -z "$CONSUL_HTTP_TOKEN" ] || export CONSUL_HTTP_TOKEN
		i=0
		while [ $((i += 1)) -le '"$2"' ]; do consul kv put '"$1"'/$i value-$i || exit; done' <<<"$token"
}
has_keys() { # FOLDER NUMBER
	[ "$(consul_in consul-1 kv get -recurse "$1/" | grep -c ':value-')" -eq "$2" ]
}

nothing_waits() { # POD…: no peers.json that a later start would take
	local pod
	for pod in "$@"; do in_pod "$pod" test ! -e /consul/data/raft/peers.json || return 1; done
}
saved_whole() { # FILE: has the node id, and raft's log in either store
	local names
	names=$(tar -tf "$1") && grep -E '(^|/)node-id$' <<<"$names" && grep -E '(^|/)raft/(raft|wal/wal-meta)\.db$' <<<"$names"
}
# An application that registers with the server must appear in the catalog.
registers() { # POD
	consul_in "$1" services register -name "on-$1" && consul_in consul-1 catalog services -node "$1" | grep -x "on-$1"
}
show_output() { sed 's/^/#   /' "$scratch/out"; }

recovered() { # FOLDER NUMBER SERVERS
	local all
	read -ra all <<<"$(first_servers "$3")"
	check "$3 voters, nobody failed" until_true 120 exactly "$3"
	# On a busy machine the leader may change just now, and then nobody answers for a moment.
	check 'every acknowledged key is there' until_true 60 has_keys "$1" "$2"
	check 'no peers.json waits for a later start' nothing_waits "${all[@]}"
}

two_of_three() {
	check 'every server has all keys' until_true 60 same_log consul-0 consul-1
	lose consul-0 consul-2
	plugin recover -n "$namespace"
	expect 'a dry run names the survivor' 0 'consul-1 +.*remains' 'dry run' '--yes'
	show_output
	check 'and puts nothing in place' nothing_waits consul-1
	plugin recover --yes --save "$scratch/saved" -n "$namespace"
	expect 'recover brings the cluster back' 0 'HEALTHY'
	show_output
	check 'the copy of the survivor is whole' saved_whole "$scratch/saved/consul-1.tar"
	recovered first 20 3
	check 'the replaced servers can register services' until_true 120 eval 'registers consul-0 && registers consul-2'
	check 'a recovery is not reported as a loss' until_true 300 lacks 'CON12[45]' "$KUBECTL_CONSUL" health -n "$namespace" -o json
	plugin recover --yes -n "$namespace"
	expect 'refused on a cluster that has a leader' 4 'lead'
}

# Killed as soon as it tells that, unless it has ended before: the one before may have come far enough. Whoever comes after it
# waits until its lease is over.
killed_at() { # PATTERN
	local pid
	rm -f "$scratch/killed"
	"$KUBECTL_CONSUL" recover --yes -n "$namespace" >"$scratch/killed" 2>&1 &
	pid=$!
	told_or_ended() { grep -qE "$1" "$scratch/killed" || ! kill -0 "$pid"; }
	until_true 60 told_or_ended "$1" && echo "#   killed at: $(grep -E "$1" "$scratch/killed" || tail -n 2 "$scratch/killed")"
	kill -KILL "$pid" 2>/dev/null
	wait "$pid" 2>/dev/null
}

# Under a leader it says which command goes on; that may have to wait for servers that are joining just now.
goes_on() {
	plugin recover --yes -n "$namespace"
	[ "$code" = 0 ] && return
	[[ $err != *'kubectl consul scale 5'* ]] || plugin scale 5 --yes -n "$namespace"
	plugin health -n "$namespace"
	[ "$code" = 0 ]
}

three_of_five() {
	plugin deploy -n "$namespace" --replicas 5 --timeout 6m
	expect 'deploy scales as scale does' 0 'replicas 3 -> 5' 'HEALTHY' '5/5 voters'
	check '20 keys more' write_keys second 20
	check 'both survivors have them' until_true 60 same_log consul-1 consul-3
	lose consul-0 consul-2 consul-4
	killed_at 'started: '
	killed_at 'done in .*: the cluster has a leader'
	check 'recover, and what it says when there is a leader, goes on after that' until_true 300 goes_on
	plugin health --wait --timeout 6m -n "$namespace"
	expect 'five servers are healthy again' 0 'HEALTHY'
	recovered second 20 5
	check 'and the keys from before' until_true 60 has_keys first 20
}

catalog_write() { # OPERATION JSON
	# shellcheck disable=SC2016 # the program's variables
	"$KUBECTL_CONSUL" exec -n "$namespace" --local -- sh -c 'echo "X-Consul-Token: $CONSUL_HTTP_TOKEN" |
		curl -fsS --noproxy "*" -H @- -X PUT -d "$2" "$CONSUL_HTTP_ADDR/v1/catalog/$1"' sh "$@"
}
reserve_name() { # POD
	catalog_write deregister "{\"Node\": \"$1\"}" &&
		catalog_write register "{\"Node\": \"$1\", \"ID\": \"00000000-0000-4000-8000-000000000001\", \"Address\": \"192.0.2.1\",
			\"Check\": {\"CheckID\": \"serfHealth\", \"Name\": \"Serf Health Status\", \"Status\": \"passing\"}}"
}
has_own_node() { consul_in consul-1 catalog nodes -detailed | grep -E "^$1 +$(in_pod "$1" cat /consul/data/node-id) "; } # POD
reports_reserved_name() {
	plugin health -n "$namespace" -o json &&
		jq -e 'any(.findings[]; .code == "CON136" and (.cause // "" | contains("another node ID")))' <<<"$out"
}

# An interrupted recovery usually leaves this state. That depends on when gossip notices the lost servers, so the test ensures it.
outdated_node() {
	check 'the catalog has consul-0 with another node ID' until_true 120 reserve_name consul-0
	check 'health explains why that server cannot register' until_lasting 420 reports_reserved_name
	plugin restart consul-0 --yes -n "$namespace" --timeout 6m
	expect 'the restart that CON136 advises' 0 'HEALTHY'
	check 'the restarted server can register services' until_true 120 eval 'has_own_node consul-0 && registers consul-0'
}

new_namespace recover
must_deploy_plain
check '20 keys' write_keys first 20
two_of_three
the_rest_is_long 'five servers'
three_of_five
outdated_node
