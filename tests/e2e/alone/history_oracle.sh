#!/usr/bin/env bash
# `history` against an oracle. Four clusters suffer faults while a client writes through every server ten times a second.
# The history is read after each fault, and again at the end, when many logs are gone. history_oracle.py scores both.
#
# ORACLE_KEEP names a new directory that keeps the measurements, and the history, logs, pods and events after each fault.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
needs_default_timers
the_rest_is_long 'history against an oracle'
needs_nodes_alone

# A fast cluster has raft_multiplier 1, and the others have Consul's default of 5. The foreign servers write text logs,
# have no readiness probe, and do not leave the cluster when they stop.
clusters=(fast-text fast-json slow-json foreign)

# FAULT:VICTIMS, where "two" are the leader and a follower. The kubelet delays repeated restarts of a container, so each
# plan replaces pods between its crashes.
declare -A plans=(
	[fast-text]='kill:leader freeze:leader oom:follower restart:all quiet:none cut:leader evict:leader oom:two freeze:follower'
	[fast-json]='oom:leader cut:follower freeze:two evict:follower rollout:all kill:two quiet:none cut:leader kill:follower'
	[slow-json]='freeze:leader kill:two restart:all oom:leader cut:follower evict:leader freeze:followers'
	[foreign]='kill:leader evict:leader quiet:none rollout:all cut:leader oom:leader evict:two freeze:leader'
)
fault_seconds=20 # longer than an election with raft_multiplier 5 usually takes
calm_seconds=5   # before each fault, and before each reading

records=${ORACLE_KEEP:-$scratch/records}
mkdir "$records" || exit 1

# ---------------------------------------------------------------------------------------------------- clusters

memory='{"limits": {"memory": "256Mi"}}'
large_values='limits { kv_max_value_size = 1073741824 }'
truncate -s 900M "$scratch/large-value"

deploy_with() { # SETTINGS
	deploy_ours --no-tls --set-config "$large_values $1" --values - <<<"resources: $memory"
}

deploy_foreign() {
	foreign_manifest | sed "s/^\( *\)args:$/\1resources: $memory\n&/; s/^\( *\)- -server$/&\n\1- -hcl=$large_values/" | kube apply -f -
}

create() {
	case $cluster in
	fast-text) deploy_with '' ;;
	fast-json) deploy_with 'log_json = true' ;;
	slow-json) deploy_with 'log_json = true performance { raft_multiplier = 5 }' ;;
	foreign) deploy_foreign ;;
	esac && until_true 300 is_settled
}

use() { cluster=$1 namespace=e2e-history-$1-$$; } # CLUSTER

# Runs COMMAND once for each word, all at the same time. Fails if any of them fails.
for_each() { # WORDS COMMAND…
	local word pid pids=() status=0
	for word in $1; do
		"${@:2}" "$word" &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do wait "$pid" || status=1; done
	return "$status"
}

in_cluster() { use "${!#}" && "${@:1:$#-1}"; }               # COMMAND… CLUSTER
in_all_clusters() { for_each "${clusters[*]}" in_cluster "$@"; } # COMMAND…

# The last list of pods, so that a fault starts without waiting for kubectl.
listed_field() { jq -r --arg pod "$1" ".items[] | select(.metadata.name == \$pod) | $2" "$scratch/$cluster.pods"; } # POD FILTER
request() { curl -fsS --noproxy '*' -m 3 "${@:3}" "http://$1:8500/v1/$2"; } # ADDRESS PATH [OPTION…]

# True if three ready servers vote and agree on the term. Records the term, and sets $leading.
is_settled() {
	local addresses term
	kube get pods -o json >"$scratch/$cluster.pods" &&
		addresses=$(jq -er '.items | map(select(.status.containerStatuses[0].ready and .metadata.deletionTimestamp == null).status.podIP)
			| select(length == 3) | join(",")' "$scratch/$cluster.pods") &&
		leading=$(request "${addresses%%,*}" operator/autopilot/health |
			jq -ser '.[].Servers | map(select(.Voter and .Healthy)) | select(length == 3)[] | select(.Leader).Name') &&
		term=$(request "{$addresses}" agent/self |
			jq -ser 'map(.Stats | select(.serf_lan.failed == "0").raft.term) | select(length == 3 and min == max)[0]') &&
		echo "$EPOCHREALTIME $term $leading" >>"$records/$cluster.terms"
}

settle() { until_true 300 is_settled || { echo "$cluster did not recover" && kube get pods && false; }; }

# ------------------------------------------------------------------------------------------------------ faults

on_its_node() { lab_node "$(listed_field "$1" .spec.nodeName)" exec "${@:2}"; } # POD COMMAND…
container_of() { listed_field "$1" '.status.containerStatuses[0].containerID | ltrimstr("containerd://")'; }
send_signal() { on_its_node "$2" ctr -n k8s.io task kill --all --signal "$1" "$(container_of "$2")"; } # SIGNAL POD

# The reason is not checked, because a kill by the kernel does not always reach Kubernetes as OOMKilled.
was_killed() { # POD
	kube get pod "$1" -o json | jq -e --arg id "containerd://$(container_of "$1")" \
		'.status.containerStatuses[0] | any(.state, .lastState; .terminated | .containerID == $id and .exitCode == 137)'
}

fault_kill() { send_signal KILL "$1" && until_true 60 was_killed "$1"; }
fault_freeze() { send_signal STOP "$1" && sleep "$fault_seconds" && send_signal CONT "$1"; }

# The server reads a value that is larger than its memory limit.
fault_oom() {
	request "$(listed_field "$1" .status.podIP)" kv/large -m 60 -T "$scratch/large-value" 2>/dev/null
	until_true 60 was_killed "$1"
}

fault_evict() {
	kubectl create --raw "/api/v1/namespaces/$namespace/pods/$1/eviction" -f - >/dev/null \
		<<<"{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$1\"}}"
}

# The rules are in the pod's own network namespace, so the other clusters are not affected.
fault_cut() {
	local pid
	pid=$(on_its_node "$1" ctr -n k8s.io task ls | awk -v id="$(container_of "$1")" '$1 == id { print $2 }') &&
		on_its_node "$1" nsenter --target "$pid" --net sh -ec "
			drop() { iptables -w \$1 INPUT -i eth0 -j DROP; iptables -w \$1 OUTPUT -o eth0 -j DROP; }
			drop -A; sleep $fault_seconds; drop -D"
}

inject() { # FAULT PODS
	case $1 in
	quiet) sleep "$fault_seconds" ;;
	rollout) kube rollout restart statefulset/consul && kube rollout status statefulset/consul --timeout 5m ;;
	restart) plugin restart -n "$namespace" --yes --timeout 5m && show_last && has_succeeded ;;
	*) for_each "$2" "fault_$1" ;;
	esac
}

victims() { # ROLE or NODE
	case $1 in
	none) ;;
	leader) echo "$leading" ;;
	follower) other_than "$leading" ;;
	followers) first_servers 3 | tr ' ' '\n' | grep -vx "$leading" ;;
	two) echo "$leading" && other_than "$leading" ;;
	all) first_servers 3 ;;
	*) jq -r --arg node "$1" '.items[] | select(.spec.nodeName == $node).metadata.name' "$scratch/$cluster.pods" ;;
	esac | xargs
}

# ----------------------------------------------------------------------------------------------------- records

keep_sources() { # DIRECTORY
	local pod
	for pod in $(first_servers 3); do
		kube logs --timestamps "$pod" >"$1/$pod.log"
		kube logs --timestamps --previous "$pod" >"$1/$pod.previous.log" 2>/dev/null || rm "$1/$pod.previous.log"
	done
	cp "$scratch/$cluster.pods" "$1/pods.json"
	kube get events -o json >"$1/events.json"
	kube get statefulsets,controllerrevisions,configmaps,nodes -o json >"$1/objects.json"
	kubectl get events -A --field-selector involvedObject.kind=Node -o json >"$1/node-events.json"
	"$KUBECTL_CONSUL" history -n "$namespace" -o wide >"$1/history.txt" 2>&1
}

# The scorer fails a reading that is not valid JSON. The term is recorded afterwards, so that it covers the whole reading.
read_history() { # DIRECTORY
	"$KUBECTL_CONSUL" history -n "$namespace" -o json >"$1/history.json" 2>"$1/history.err"
	[ -z "${ORACLE_KEEP:-}" ] || keep_sources "$1"
	settle
}

utc() { date -u -d "@${1:-$EPOCHREALTIME}" +%FT%T.%3NZ; } # [SECONDS]

begin_record() { # NUMBER FAULT ROLE
	local directory=$records/$cluster-$1-$2-$3
	sleep "$calm_seconds"
	settle && mkdir "$directory" || return
	printf '%s %s\n' cluster "$cluster" fault "$2" target "$3" victims "$(victims "$3")" leader "$leading" start "$(utc)" \
		>"$directory/truth.txt"
}

end_record() { # NUMBER FAULT ROLE
	local directory=$records/$cluster-$1-$2-$3 start from to length
	echo "injected $(utc)" >>"$directory/truth.txt"
	settle && sleep "$calm_seconds" && settle || return
	start=$(date -d "$(sed -n 's/^start //p' "$directory/truth.txt")" +%s)
	{
		printf '%s %s\n' settled "$(utc)" next-leader "$leading"
		awk -v start="$start" '$1 == "outage" && $3 > start { print $2, $3, $3 - $2 }' "$records/$cluster.writer" |
			while read -r from to length; do echo "outage $(utc "$from") $(utc "$to") $length s"; done
	} >>"$directory/truth.txt"
	read_history "$directory"
}

follow_plan() {
	local step fault role number=0
	for step in ${plans[$cluster]}; do
		fault=${step%:*} role=${step#*:} number=$((number + 1))
		begin_record "0$number" "$fault" "$role" && inject "$fault" "$(victims "$role")" && end_record "0$number" "$fault" "$role" ||
			{ echo "$cluster: $step failed" && return 1; }
	done
}

is_not_ready() { kubectl get node "$1" -o json | jq -e 'any(.status.conditions[]; .type == "Ready" and .status != "True")'; }

# The node with the most leaders loses its power until Kubernetes notices.
fail_node() {
	local name node
	node=$(for name in "${clusters[@]}"; do use "$name" && settle && listed_field "$leading" .spec.nodeName; done |
		sort | uniq -c | sort -rn | awk 'NR == 1 { print $2 }')
	in_all_clusters begin_record 10 node "$node" &&
		lab_node "$node" stop && until_true 180 is_not_ready "$node" && lab_node "$node" start &&
		in_all_clusters end_record 10 node "$node"
}

read_last() { mkdir "$records/$cluster-end" && read_history "$records/$cluster-end"; }

# writer_start always uses the same file, so each writer's output is moved away.
start_writer() {
	writer_start -a && mv "$scratch/writer" "$scratch/$cluster.writer" || return
	tail -n +1 -f --pid "$writer_pid" "$scratch/$cluster.writer" >"$records/$cluster.writer" &
	writers+=("$writer_pid")
	at_exit "kill -KILL $writer_pid $list_pid"
	disown "$writer_pid" "$list_pid"
}

must() { check "$@" && [ "$failures" = 0 ] || exit 1; } # NAME COMMAND…

# ---------------------------------------------------------------------------------------------------- the test

must 'the scorer rejects wrong histories' python3 -B tests/e2e/support/oracles/history_oracle_test.py
for name in "${clusters[@]}"; do new_namespace "history-$name"; done
must 'four clusters start' in_all_clusters create
writers=()
for name in "${clusters[@]}"; do must "a client writes to $name" in_cluster start_writer "$name"; done
must 'the clusters recover from the faults of their servers' in_all_clusters follow_plan
must 'the clusters recover from a node failure' fail_node
must 'the history is read at the end' in_all_clusters read_last
must 'the clients have written until the end' for_each "${writers[*]}" kill -0
python3 tests/e2e/support/oracles/history_oracle.py "$records"
