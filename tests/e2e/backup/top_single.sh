#!/usr/bin/env bash
# `top` on a single server: when it takes a snapshot, whom it advises to take one, and when it mounts the PVC.
# shellcheck disable=SC2016 # the pod expands its own variables
# shellcheck source=tests/e2e/support/top/lib.sh
source "$(dirname "$0")/../support/top/lib.sh"
the_rest_is_long 'top on a single server'

run_top() { plugin top -n "$namespace" --sample 0 "$@"; }
put_keys() { # PREFIX COUNT: each key has 100 kB
	local value
	value=$(head -c 100000 /dev/zero | base64 -w 0)
	for i in $(seq "$2"); do echo "{\"key\": \"$1$i\", \"value\": \"$value\"}"; done | jq -s . |
		"$KUBECTL_CONSUL" exec -n "$namespace" -- kv import -
}

new_namespace top-single
must_deploy --replicas 1 --acls --no-tls
read_token
run_top -o json
check 'a new snapshot is taken' json_has '.data.snapshot.source == "new"'

# This file is a stand-in for the segment that a newer Consul allocates in advance.
check 'an empty WAL segment is added' in_pod consul-0 sh -c \
	'mkdir -p "$0" && head -c 67108864 /dev/zero >"$0/segment"' /consul/data/raft/wal
check 'one key is written' consul_in consul-0 kv put one 1
run_top -o json
check 'the segment does not count as data' json_has \
	'.data.snapshot.source == "volume" and .servers[0].raftLogBytes > 67108864 and .newSnapshotRisk == null'
check '6 MB are written' put_keys a/b/cache/ 60
run_top
expect 'the prefix is named without --fresh' 0 'a/b/cache/\* +60 '

role_for viewer portforward
consul_in consul-0 acl policy create -name reader -rules 'operator = "read"
	agent_prefix "" { policy = "read" }
	node_prefix "" { policy = "read" }' >/dev/null
CONSUL_HTTP_TOKEN=$(consul_in consul-0 acl token create -policy-name reader -format json | jq -r .SecretID) \
	run_top --as viewer --sample 1s
show_last
expect 'a read-only user learns which permissions are missing' 0 'a snapshot needs a token with acl:write' 'pods/exec'
check 'that user sees neither --fresh nor empty columns' lacks '--fresh|\?' echo "$out"
CONSUL_HTTP_TOKEN=$token run_top --as viewer
expect 'the advice to use --fresh states the risk' 0 'can crash consul-0' 'top --fresh'
read -ra advice < <(grep -o 'top --fresh.*' <<<"$out")
CONSUL_HTTP_TOKEN=$token plugin "${advice[@]}"
expect 'that advice shows the data' 0 'a/b/cache/\* +60 '

kube scale statefulset consul --replicas 0 >/dev/null
check 'the server stops' until_true 300 prints_nothing kube get pods -o name
kube apply -f - >/dev/null <<END
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: consul-kubectl-consul}
spec: {holderIdentity: alice, leaseDurationSeconds: 3600, renewTime: "$(date -u +%FT%T.000000Z)"}
END
job_events() { kube get events --field-selector involvedObject.kind=Job -o name; }
run_top
expect 'the PVC is not read during a change' 0 'Data: unknown' 'alice.* holds the Lease'
check 'no temporary pod was created' prints_nothing job_events
kube delete lease consul-kubectl-consul >/dev/null
run_top
expect 'the PVC is read after the change' 0 'a/b/cache/\* +60 '
has_job_event() { job_events | grep .; }
check 'a temporary pod was created for that' until_true 300 has_job_event
