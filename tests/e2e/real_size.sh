#!/usr/bin/env bash
# The safety nets with E2E_MEGABYTES of data (200): two of three servers lose their claims, recover saves a copy, and Consul
# starts from that copy with every key. Once more with the survivor restarted first.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

the_rest_is_long 'recover with much data'
megabytes=${E2E_MEGABYTES:-200}

data() { tests/e2e/forwarded "$namespace" "$2" tests/e2e/fill.py "$1" {} "$megabytes"; } # write|check POD
has_all_data() { check "$1 has every key and service of $megabytes MB" data check "$2" && sed 's/^/#   /' "$scratch/check"; }
has_whole_log() { local index; index=$(last_index "$(leader)") && [ "$(last_index "$1")" -ge "$index" ]; } # POD
finds_survivor() { plugin recover -n "$namespace"; [ "$code" = 0 ] && [[ $out =~ consul-1\ .*remains ]]; }
started_at() { kubectl -n "$namespace" get pod consul-1 -o jsonpath='{.status.containerStatuses[0].state.running.startedAt}'; }
has_restarted() { local at; at=$(started_at) && [ -n "$at" ] && [ "$at" != "$1" ] && consul_in consul-1 info; } # FORMER

lose_two() {
	check 'consul-1 has the whole log' until_true 300 has_whole_log consul-1
	kubectl -n "$namespace" delete pvc data-consul-0 data-consul-2 --wait=false >/dev/null
	delete_pods consul-0 consul-2 --grace-period=0 --force 2>/dev/null
	check 'two servers are back without data' until_true 600 finds_survivor
}

# As the manual says: unpacked in an empty data directory. peers.json makes it a cluster of one, on its loopback address.
start_from() { # FILE
	kubectl -n "$namespace" run copy --image "$E2E_IMAGE" --restart=Never --command -- sh -c '
		mkdir /tmp/data && until [ -e /tmp/data/raft/peers.json ]; do sleep 1; done
		exec consul agent -server -bind 127.0.0.1 -data-dir /tmp/data' &&
		until_true 300 in_pod copy test -d /tmp/data &&
		kubectl -n "$namespace" exec -i copy -- sh -c 'cd /tmp/data && tar -xf - &&
			printf "[{\"id\":\"%s\",\"address\":\"127.0.0.1:8300\"}]" "$(cat node-id)" >peers && mv peers raft/peers.json' <"$1" &&
		until_true 600 consul_in copy kv get -keys data/0/
}

recover_with() { # COPY PATTERN OPTION…
	local began=$SECONDS
	plugin recover -n "$namespace" --yes "${@:3}"
	expect "recover $3 brings the cluster back" 0 'Raft directory of consul-1 saved' "$2" 'HEALTHY'
	show_last
	echo "#   it took $((SECONDS - began)) s"
	has_all_data 'the cluster' consul-0
	check 'Consul starts from the copy' start_from "$1"
	has_all_data 'the copy' copy
	kubectl -n "$namespace" delete pod copy --grace-period=1 >/dev/null
	rm -f "$1"
}

new_namespace real-size
deploy_ours --storage-size 10Gi >"$scratch/deploy" 2>&1 || { cat "$scratch/deploy"; exit 1; }
check "$megabytes MB are written" data write consul-0

lose_two
recover_with "$scratch/saved/consul-1.tar" 'saved/consul-1.tar' --save "$scratch/saved"

lose_two
former=$(started_at)
crash consul-1
check 'the survivor has restarted' until_true 600 has_restarted "$former"
check 'and is found again' until_true 600 finds_survivor
recover_with "$scratch/a.snap.raft/consul-1.tar" 'the copy of the Raft directory serves as the backup instead' --snapshot "$scratch/a.snap"
