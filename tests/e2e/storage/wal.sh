#!/usr/bin/env bash
# The write-ahead log of Consul 1.20 and newer: full volumes, damaged segments, and a recovery. The servers are Consul 1.14
# with HashiCorp's raft-wal (tests/lab/wal), so directories and log lines of the store are real, and all else is 1.14's.
#   wal.sh [full|damage]
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'the write-ahead log'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab has such a Consul"; exit 0; }
E2E_IMAGE=$(tests/lab/lab image wal) || exit 1

ours() { plugin "$@" -n "$namespace" --timeout 15m; }
says() { plugin health -n "$namespace" "${@:2}"; grep -qE -- "$1" <<<"$(tr -s ' \n' ' ' <<<"$out")"; } # PATTERN [OPTION…]
is_sealed() { grep -q 'segment is sealed' <<<"$(kube logs "$1")"; } # POD
has_keys() { [ "$(consul_in "$1" kv get kept)" = yes ]; } # POD
writes() { consul_in consul-0 kv put now "$SECONDS"; }

# 30 MB, until the first write fails.
write_much() {
	in_pod "$(leader)" sh -c 'head -c 500000 /dev/urandom >/tmp/value
		for i in $(seq 60); do timeout 10 consul kv put big @/tmp/value || break; done'
}
write_until() { write_much; "$@"; }

start() { # NAME [OPTION…]
	new_namespace "wal-$1"
	add_expanding_class
	must_deploy --storage-class "$namespace" --no-tls "${@:2}"
	until_true 120 consul_in consul-0 kv put kept yes
	check "$1: the servers have a write-ahead log" in_pod consul-0 test -s /consul/data/raft/wal/wal-meta.db
}

resize() { on_node "$1" mount -o "remount,size=$2" "$(directory_of "$1")"; } # POD SIZE
enlarge() { resize "$1" 400m; }

full() {
	local pod follower other before
	start full
	# As on XFS, the file system is not full when the next segment does not fit.
	for pod in consul-0 consul-1 consul-2; do
		on_node "$pod" mount -t tmpfs -o size=200m,mode=777 tmpfs "$(directory_of "$pod")"
		ours restart "$pod" --yes
	done
	healthy_again
	follower=$(other_than "$(leader)")
	other=$(first_servers 3 | tr ' ' '\n' | grep -v "^$follower$" | tail -n 1)
	resize "$follower" 100m
	check 'less room than a segment is a warning' until_true 180 says "CON131 .* $follower .* no space for its next 64 MiB" --deep
	check 'a follower runs out of room' until_true 300 write_until is_sealed "$follower"
	check 'health says so, and enlarges the volumes' until_true 180 says 'CON130 .* so CON138 .* deploy --storage-size 2Gi'
	resize "$follower" 200m
	check 'with room it still stores nothing' until_true 180 says "CON138 .* next kubectl consul restart $follower"
	before=$(kube get pod "$other" -o 'jsonpath={.metadata.uid}') || exit 1
	ours restart "$other" --yes
	expect 'no other server restarts' 4 "$follower is a voter but cannot store any data"
	role_for nolog portforward
	ours restart "$other" --dry-run --as nolog
	check 'nor for a user who may not read the logs' grep -qE "$follower.*(no growth of its Raft log was observed|entries behind)" <<<"$out$err"
	check 'it has its pod' test "$(kube get pod "$other" -o 'jsonpath={.metadata.uid}')" = "$before"
	ours restart "$follower" --yes
	expect_success 'the restart cures it'
	healthy_again

	for pod in consul-0 consul-1 consul-2; do
		resize "$pod" "$(($(on_node "$pod" du -sm "$(directory_of "$pod")" | cut -f 1) + 30))m"
	done
	# The one that has restarted goes on with a segment that was not allocated: its volume becomes full in the usual way.
	others_are_sealed() { for pod in consul-0 consul-1 consul-2; do [ "$pod" = "$follower" ] || is_sealed "$pod" || return; done; }
	check 'all servers run out of room' until_true 400 write_until others_are_sealed
	check 'health names the way' until_true 120 says '^CRITICAL .* deploy --storage-size 2Gi'
	ours recover
	expect 'recover is not the way' 4
	drive 2Gi enlarge &
	ours deploy --storage-size 2Gi --yes
	wait $!
	expect_success 'deploy --storage-size works without a leader' 'cannot store any data until it restarts'
	check 'and ends with a cluster that writes' writes
	check 'and has its keys' has_keys consul-1
	healthy_again
	for pod in consul-0 consul-1 consul-2; do on_node "$pod" umount -l "$(directory_of "$pod")"; done
	drop_namespace
}

has_segments() { [ "$(in_pod "$1" sh -c 'ls /consul/data/raft/wal/*.wal' | wc -l)" -ge 2 ]; } # POD

# The container ends, and Kubernetes starts it on the damaged files. $1 in the script is the first segment.
is_called_damage() { # POD NAME SCRIPT
	local directory
	directory=$(directory_of "$1")/raft/wal
	on_node "$1" sh -c "cp -a $directory $directory.whole && cd $directory && set -- *.wal && $3"
	crash "$1" 2>/dev/null
	check "$2 is called damage" until_true 240 says "CON120 $1 .* next kubectl consul replace $1"
	on_node "$1" sh -c "rm -r $directory && mv $directory.whole $directory"
	delete_pods "$1"
	until_true 240 exactly 3
}

damage() {
	local follower
	start damage
	follower=$(other_than "$(leader)")
	check 'the log has several segments' until_true 400 write_until has_segments "$follower"
	# shellcheck disable=SC2016 # for the shell on the node
	{
		is_called_damage "$follower" 'a missing segment' 'rm $1'
		is_called_damage "$follower" 'an empty segment' ': >$1'
	}
	check 'the servers have the same log' until_true 120 same_log consul-0 consul-1
	lose consul-1 consul-2
	ours recover
	check 'recover knows the size of the data' grep -qE '^consul-0 .* [0-9.]+ MiB' <<<"$out"
	ours recover --yes --save "$scratch/saved"
	expect_success 'recover works'
	check 'the keys are there' until_true 120 has_keys consul-2
	check 'the saved copy has the log' grep -q wal-meta.db <(tar tf "$scratch"/saved/*.tar)
}

[ $# -gt 0 ] || set -- full damage
for part; do "$part"; done
