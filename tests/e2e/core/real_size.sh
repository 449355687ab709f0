#!/usr/bin/env bash
# The safety nets with E2E_MEGABYTES of data (200): two of three servers lose their claims, the survivor restarts, and
# recover saves a copy. After that the cluster has every key, and so has a Consul that starts from the copy.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
needs_default_timers

the_rest_is_long 'recover with much data'
megabytes=${E2E_MEGABYTES:-200}

data() { tests/e2e/support/forwarded "$namespace" "$2" tests/e2e/support/fill.py "$1" {} "$megabytes"; } # write|check POD
has_all_data() { check "$1 has every key and service of $megabytes MB" data check "$2" && sed 's/^/#   /' "$scratch/check"; }
has_whole_log() { local index; index=$(last_index "$(leader)") && [ "$(last_index "$1")" -ge "$index" ]; } # POD
finds_survivor() { plugin recover -n "$namespace"; [ "$code" = 0 ] && [[ $out =~ consul-1\ .*remains ]]; }
started_at() { kube get pod consul-1 -o jsonpath='{.status.containerStatuses[0].state.running.startedAt}'; }
has_restarted() { local at; at=$(started_at) && [ -n "$at" ] && [ "$at" != "$1" ] && consul_in consul-1 info; } # FORMER

lose_two() {
	check 'consul-1 has the whole log' until_true 300 has_whole_log consul-1
	destroy consul-0 consul-2
	check 'two servers are back without data' until_true 600 finds_survivor
}

# As the manual says: unpacked in an empty data directory. peers.json makes it a cluster of one, on its loopback address.
start_from() { # FILE
	kube run copy --image "$E2E_IMAGE" --restart=Never --command -- sh -c '
		mkdir /tmp/data && until [ -e /tmp/data/raft/peers.json ]; do sleep 1; done
		exec consul agent -server -bind 127.0.0.1 -data-dir /tmp/data' &&
		until_true 300 in_pod copy test -d /tmp/data &&
		kube exec -i copy -- sh -c 'cd /tmp/data && tar -xf - &&
			printf "[{\"id\":\"%s\",\"address\":\"127.0.0.1:8300\"}]" "$(cat node-id)" >peers && mv peers raft/peers.json' <"$1" &&
		until_true 600 consul_in copy kv get -keys data/0/
}

recover_with() { # PATTERN OPTION…
	local began=$SECONDS
	plugin recover -n "$namespace" --yes "${@:2}"
	expect "recover $2 brings the cluster back" 0 'Raft directory of consul-1 saved' "$1" 'HEALTHY'
	show_last
	echo "#   it took $((SECONDS - began)) s"
}

new_namespace real-size
must_deploy --storage-size 10Gi
check "$megabytes MB are written" data write consul-0

lose_two
former=$(started_at)
crash consul-1
check 'the survivor has restarted' until_true 600 has_restarted "$former"
check 'and is found again' until_true 600 finds_survivor
recover_with 'serves as the backup instead' --snapshot "$scratch/a.snap"
check 'the copy is a whole archive' tar -tf "$scratch/a.snap.raft/consul-1.tar"
has_all_data 'the cluster' consul-0
check 'Consul starts from the copy' start_from "$scratch/a.snap.raft/consul-1.tar"
has_all_data 'the copy' copy
