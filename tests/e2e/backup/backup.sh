#!/usr/bin/env bash
# A release of the chart with TLS, ACLs and 20 MB of data: rehearsals, a schedule to S3, and the manual's way back after its
# whole namespace is lost.
# shellcheck source=tests/e2e/support/helm/lib.sh
source "$(dirname "$0")/../support/helm/lib.sh"
# shellcheck source=tests/e2e/support/backup/lib.sh
source "$(dirname "$0")/../support/backup/lib.sh"

new_namespace backup
install_release --set global.tls.enabled=true,global.gossipEncryption.autoGenerate=true
expect 'a release with TLS and ACLs' 0 '^HEALTHY'

python3 -c 'import base64, json, os
print(json.dumps([{"key": f"data/{n}", "value": base64.b64encode(os.urandom(100000)).decode()} for n in range(200)]))' >"$scratch/keys.json"
import_keys() {
	local half
	for half in '.[:100]' '.[100:]'; do jq "$half" "$scratch/keys.json" | "$KUBECTL_CONSUL" exec -n "$namespace" kv import - || return; done
}
check '20 MB of keys' import_keys
consul_in "$servers-0" acl policy create -name reader -rules 'key_prefix "data/" { policy = "read" }' >/dev/null
reader=$(consul_in "$servers-0" acl token create -policy-name reader -format json | jq -r .SecretID)
consul_in "$servers-0" services register -name web >/dev/null
sum_of() { jq -c 'map([.key, .value]) | sort' | sha256sum; }

# ----------------------------------------------------------------------------------------------- verify

snapshot() { plugin snapshot "$@" -n "$namespace" </dev/null; }
snapshot save "$scratch/good.snap"
servers_have_no_own_files() {
	local pod files
	for pod in "$servers-"{0,1,2}; do
		files=$(in_pod "$pod" ls /tmp) && [[ $files != *kubectl-consul* ]] || return
	done
}
killed_while_saving() {
	local leading pid seen=0
	leading=$(answer_of leader_of "$servers-0")
	"$KUBECTL_CONSUL" snapshot save -n "$namespace" --via exec - >/dev/null &
	pid=$!
	in_pod "$leading" timeout 20 sh -c 'until ls /tmp/kubectl-consul.*; do sleep 0.05; done' || seen=1
	kill -KILL "$pid" && return "$seen"
}
check 'a save by exec is killed' until_true 300 killed_while_saving
check 'and leaves no snapshot in the server' until_true 120 servers_have_no_own_files

joins() { kube logs -l component=server --tail -1 | grep -c 'EventMemberJoin'; }
joins_before=$(joins)
snapshot verify "$scratch/good.snap"
expect 'verify restores the file, and counts' 0 '^Consul v[0-9.]+.* restored ' '^time +[0-9.]+ s' '^memory +[0-9.]+ MiB' \
	'^keys +200 +200$' '^ACL tokens +4 +4$'
tests/e2e/support/backup/spoil.py record <"$scratch/good.snap" >"$scratch/bad.snap"
snapshot inspect "$scratch/bad.snap"
expect 'a spoiled file has right checksums' 0 'is complete'
snapshot verify "$scratch/bad.snap"
expect "verify fails with Consul's words" 1 'cannot restore .*bad.snap: panic: failed to restore snapshot'
snapshot verify "$scratch/good.snap" --image docker.io/hashicorp/consul:1.8.7
expect 'an older Consul cannot load it' 1 'Consul .*1\.8\.7.* cannot restore' 'Unrecognized msg type'
check 'nothing is left' until_true 120 no_temporary_pods

# It is stopped while its server runs.
temporary() { kube get pods -o name | grep -- -snapshot-tmp-; }
in_temporary() { kube exec "$(temporary)" -- "$@"; }
stopped_in_time() {
	until_true 120 no_temporary_pods
	"$KUBECTL_CONSUL" snapshot verify -n "$namespace" "$scratch/good.snap" >/dev/null 2>&1 &
	verify_pid=$!
	until_true 120 in_temporary test -e /tmp/rehearsal/pid && kill -STOP "$verify_pid" &&
		until_true 60 in_temporary consul members -http-addr 127.0.0.1:18500 && return
	kill -KILL "$verify_pid" 2>/dev/null
	false
}
check 'a rehearsal is under way' until_true 600 stopped_in_time
listens_on_loopback() { in_temporary netstat -ltun | awk 'NR > 2 { print; n++; if ($4 !~ /^127\.0\.0\.1:/) other = 1 } END { exit other || n < 3 }'; }
check 'its server listens on loopback only' listens_on_loopback
kc_until 0 health
expect 'health does not take it for a server' 0 '^HEALTHY' '3/3 voters'
check 'the servers have seen no new member' test "$(joins)" = "$joins_before" -a "$joins_before" -gt 0
kill -KILL "$verify_pid"
wait "$verify_pid" 2>/dev/null
check 'after a kill, Kubernetes removes the pod and its Job' until_true 300 no_temporary_pods

# --------------------------------------------------------------------------------------------- schedule

owned() { as_owned && pod_uids; }
before=$(owned)
write_secret right
snapshot schedule --to "$remote" --remote-secret backup --keep 2 --schedule '0 0 1 1 *'
expect 'a schedule to S3' 0 "^cronjob.batch/$servers-snapshot created"
check 'it has no claim' fails_with NotFound kube get pvc "$servers-snapshots"
check 'nothing of the release has changed' test "$(owned)" = "${before:-unknown}"
check 'a job succeeds' job_ends Complete first
check 'and has compared the keys' grep -x 'KVS: 200 saved, 200 restored' <(job_log first)

check 'helm upgrade' helm upgrade m hashicorp/consul -n "$namespace" --reuse-values
check 'a job still succeeds' job_ends Complete second
copied() { kc health -o json && [ -n "$out" ] && jq -e --arg remote "$remote" '.snapshots | .remote == $remote and .copyAgeSeconds >= 0' <<<"$out"; }
check 'health has the age of the copy' until_true 120 copied
kc health -o openmetrics
expect 'also as a metric' 0 '^consul_snapshot_copied_timestamp_seconds\{'
snapshot list
expect 'list shows both' 0 " remote +yes +$servers "
check 'each once' test "$(grep -c ' remote ' <<<"$out")" = 2

# ------------------------------------------------------------------------------ from the bucket alone

drop_namespace
new_namespace rebuilt
kubectl label namespace "$namespace" pod-security.kubernetes.io/enforce=restricted >/dev/null
write_secret right
from=(--from "$remote" --remote-secret backup)
snapshot list "${from[@]}" -o json
check 'list needs only the remote and its Secret' jq -en 'input | .complete and (.items | length == 2 and all(.verified))' <<<"$out"
oldest=$(jq -r '.items[0].savedAt' <<<"$out") oldest_name=$(jq -r '.items[0].name' <<<"$out") series=$(jq -r '.items[0].series' <<<"$out")
snapshot fetch "${from[@]}" --saved "$oldest" "$scratch/oldest.snap"
check 'fetch takes any of them' cmp "$scratch/oldest.snap" <(bucket cat "$remote/$oldest_name")
snapshot fetch "${from[@]}" "$scratch/consul.snap"
expect 'and the newest by itself' 0 '^keys +200$'
snapshot verify "$scratch/consul.snap" --image "$E2E_IMAGE"
expect 'verify needs no servers' 0 '^keys +200 +200$'

# The new cluster gets its schedule too early, while it is empty.
servers=consul
check 'a new cluster' deploy_ours --replicas 1 --acls
snapshot schedule --to "$remote" --remote-secret backup --keep 1 --schedule '0 0 1 1 *'
check 'its jobs succeed' job_ends Complete empty
check "and remove nothing of the lost one" test "$(in_bucket | grep -c -- "-$series")" = 2
snapshot fetch "${from[@]}" "$scratch/which.snap"
expect 'fetch does not choose between two clusters' 4 'several schedules' 'snapshot list --from'
snapshot fetch "${from[@]}" --series "$series" "$scratch/which.snap"
check 'unless it is told' cmp "$scratch/which.snap" "$scratch/consul.snap"

snapshot restore "$scratch/consul.snap" --restore-acls --yes
expect 'the snapshot is restored' 0 '^snapshot restored'
token=$reader
# Fails if kubectl exec has cut the JSON off.
exported_sum() { consul_in consul-0 kv export data/ >"$scratch/exported" && sum_of <"$scratch/exported"; }
check 'every key is back, and an old token reads it' test "$(answer_of exported_sum)" = "$(sum_of <"$scratch/keys.json")"
check 'with only its old rights' fails_with 'Permission denied' consul_in consul-0 kv put data/0 changed
token=$management_token
check 'the old management token works' consul_in consul-0 acl token list
check 'and the new schedule goes on' job_ends Complete restored
