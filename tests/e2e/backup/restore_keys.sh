#!/usr/bin/env bash
# 1,000 keys with binary values come back from a snapshot of 64 MB, which is twice as much as the plugin may keep in memory.
# One overwritten key is found in the scheduled snapshots, printed and restored.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'some keys from a snapshot of 64 MB'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's pods are reached by their addresses" && exit 0; }
new_namespace restore-keys
echo 'resources: {requests: {memory: 128Mi}, limits: {memory: 3Gi}}' >"$scratch/values.yaml"
check 'a server' deploy_ours --replicas 1 --no-tls --values "$scratch/values.yaml"
url=http://$(kube get pod consul-0 -o 'jsonpath={.status.podIP}'):8500
api() { curl -fsS --noproxy '*' "$url/v1/$1" "${@:2}"; }
put() { api "$1" -X PUT --data-binary "$2" -o /dev/null; }
restore() { plugin snapshot restore -n "$namespace" "$scratch/all.snap" "$@" </dev/null; }

# Python, since jq rounds large flags.
sum_of() { api "kv/$1?recurse" | python3 -c 'import json, sys; print([(k["Key"], k["Flags"], k["Value"]) for k in json.load(sys.stdin)])' | sha256sum; }
fill_prefix() {
	python3 -c 'import base64, json, random
names = ["app/", "app/a.b", "app/a/b", "app/grüße ?#%"] + [f"app/{n}" for n in range(995)]
keys = [{"KV": {"Verb": "set", "Key": name, "Flags": random.getrandbits(n % 65), "Value": base64.b64encode(random.randbytes(n)).decode()}}
        for n, name in enumerate(names)]
for first in range(0, len(keys), 50):
    print(json.dumps(keys[first:first + 50]))' | while read -r line; do put txn @- <<<"$line" || return; done &&
		head -c 524288 /dev/urandom | put 'kv/app/largest?flags=18446744073709551615' @-
}
check '64 MB of data' tests/e2e/support/fill.py write "$url" 64
check 'and a prefix of 1,000 keys' fill_prefix
before=$(sum_of app/)
is_as_saved() { local now && now=$(sum_of app/) && [ "$now" = "$before" ]; }
plugin snapshot save -n "$namespace" "$scratch/all.snap"
check 'the snapshot has 64 MB' test "$(stat -c %s "$scratch/all.snap")" -gt 64000000

gets_as_stored() { "$KUBECTL_CONSUL" snapshot get - "$1" <"$scratch/all.snap" | cmp - <(api "kv/$1?raw"); }
check 'get prints 512 KiB of binary data exactly' gets_as_stored app/largest
check 'get prints an empty value' gets_as_stored app/
survives_closed_pipe() { "$KUBECTL_CONSUL" snapshot get "$scratch/all.snap" app/largest | head -c 1 >/dev/null && [ "${PIPESTATUS[0]}" = 0 ]; }
check 'a closed pipe is no error' survives_closed_pipe

api 'kv/app/?recurse' -X DELETE -o /dev/null
put kv/data/0/0 newer
restore --key-prefix app/
expect 'without a terminal it only shows the plan' 1 'Missing from the cluster, and will be created \(1000\)' 'to proceed: .* --yes'
# The peak of the process itself: that of getrusage includes its parent's.
with_peak() {
	local pid kib
	"$KUBECTL_CONSUL" snapshot restore -n "$namespace" "$scratch/all.snap" --yes "$@" &
	pid=$! peak_kib=''
	while kib=$(awk '$1 == "VmHWM:" { print $2 }' "/proc/$pid/status" 2>/dev/null) && [ -n "$kib" ]; do peak_kib=$kib && sleep 0.05; done
	wait "$pid"
}
is_small() { # NAME
	echo "# $1: $peak_kib KiB"
	if grep -q __asan_init "$KUBECTL_CONSUL"; then
		echo '# skipped: the memory of a sanitized program'
	else
		check "$1: under 32 MiB" test "$peak_kib" -lt 32768
	fi
}
check 'the prefix is restored' with_peak --key-prefix app/
is_small '1,000 keys'
check 'with all values and flags' is_as_saved
check 'a newer write elsewhere has stayed' test "$(api 'kv/data/0/0?raw')" = newer
restore --key-prefix /app/
expect 'a second run has no work, and does not ask' 0 '0 to write, 1000 unchanged'

put kv/app/1 spoiled && put kv/app/2 spoiled && put kv/app/largest spoiled && put kv/app/added newer
api 'kv/app/3?raw' | put 'kv/app/3?flags=99999' @-
put "kv/app/4?acquire=$(api session/create -X PUT | jq -r .ID)" holder
api kv/app/5 -X DELETE -o /dev/null
meanwhile() { put kv/app/1 meanwhile && put kv/app/5 meanwhile && put kv/app/largest meanwhile; }
check 'keys change during the question' answered meanwhile snapshot restore -n "$namespace" "$scratch/all.snap" --key-prefix app/
expect 'only the others are written' 0 'overwritten \(4\)' 'locked by a session \(1\)' \
	'Skipped, because they changed in the cluster during this run \(3\)' '^2 keys restored'
check 'changed, locked and added keys have stayed' test "$(api 'kv/app/{1,5,largest,4,added}?raw')" = meanwhilemeanwhilemeanwhileholdernewer

check 'a prefix with all 64 MB is compared and mended' with_peak --key-prefix data/
is_small '6,400 keys'
check 'its key is back' tests/e2e/support/fill.py check "$url" 1
restore --key-prefix ''
expect 'an empty prefix is an error' 1 'use / for all keys'

# ------------------------------------------------------------------------------- keys that are not restored

# Which of these names Consul accepts depends on its version, so the test saves only the ones that this server stores.
set_by_transaction() { jq -n --arg name "$1" '[{KV: {Verb: "set", Key: $name, Value: "eA=="}}]' | put txn @-; }
names_of() { api "kv/$1?keys" | jq -c .; }
api 'kv/?recurse' -X DELETE -o /dev/null
for name in odd/plain odd/../c odd//b $'odd/line\nbreak' $'odd/b\177c' 'odd/space '; do
	set_by_transaction "$name" 2>/dev/null || echo "# this Consul rejects the name ${name@Q}"
done
odd_names=$(names_of odd/)
session=$(api session/create -X PUT | jq -r .ID)
put "kv/lock/held?acquire=$session" holder
put "kv/lock/released?acquire=$session" former && put "kv/lock/released?release=$session" former
for name in a z; do put "kv/size/$name" small; done
head -c 90000 /dev/urandom | put kv/size/fits @-
head -c 200000 /dev/urandom | put kv/size/large @-
head -c 500000 /dev/urandom | put kv/size/largest @-
rm "$scratch/all.snap"
plugin snapshot save -n "$namespace" "$scratch/all.snap"
api 'kv/?recurse' -X DELETE -o /dev/null

restore --key-prefix odd/ --key-prefix lock/ --key-prefix odd/plain --yes
expect 'several prefixes are restored, except for the locked key' 0 'locked when the snapshot was saved \(1\)' '^  lock/held$'
check 'unusual names are restored unchanged' test "$(names_of odd/)" = "${odd_names:-unknown}"
check 'a key whose lock was released is restored' test "$(names_of lock/)" = '["lock/released"]'
for prefix in odd/.. odd// $'odd/b\177'; do
	jq -e --arg prefix "$prefix" 'any(startswith($prefix))' <<<"$odd_names" >/dev/null || continue
	restore --key-prefix "$prefix"
	expect "the prefix ${prefix@Q}, which is not valid in a URL, is compared" 0 '0 to write, 1 unchanged, 0 only'
done

mapfile -d '' names < <(jq -j '.[] + "\u0000"' <<<"$odd_names")
restore "${names[@]/#/--key=}"
expect 'each unusual name is compared with --key' 0 "0 to write, ${#names[@]} unchanged"

check 'the server gets a lower size limit' deploy_ours --yes --set-config 'limits { kv_max_value_size = 100000, txn_max_req_len = 100000 }'
url=http://$(kube get pod consul-0 -o 'jsonpath={.status.podIP}'):8500
restore --key-prefix size/ --yes
expect 'values above the limit are named' 1 'Rejected by Consul \(2\)' '^  size/large$' '^  size/largest$' 'raise limits.kv_max_value_size'
check 'the other keys are restored' test "$(names_of size/)" = '["size/a","size/fits","size/z"]'

# -------------------------------------------------------------------------------------------------- one key

drop_namespace
# shellcheck source=tests/e2e/support/backup/lib.sh
source "$(dirname "$0")/../support/backup/lib.sh"
new_namespace one-key
must_deploy --replicas 1 --acls
read_token
write_secret right
snapshot() { plugin snapshot "$@" -n "$namespace" </dev/null; }
kv() { consul_in consul-0 kv "$@"; }
back_up() { must_run "$KUBECTL_CONSUL" snapshot schedule -n "$namespace" --now "$@"; }
changes() { awk 'NR > 1 { print $NF }' <<<"$out" | xargs; }

kv put web/color-dark navy >/dev/null
back_up --schedule '0 0 1 1 *' --to "$remote" --remote-secret backup --storage-size 100Mi
kv put web/color blue >/dev/null && back_up
kv put web/color-dark black >/dev/null && back_up
kv put web/color pink >/dev/null && back_up
kv put web/color-dark gray >/dev/null
snapshot list -o json
mapfile -t files < <(jq -r '.items[] | select(.place == "claim").name' <<<"$out")
check 'one snapshot is only in the PVC' bucket deletefile "$remote/${files[3]}"
check 'and one is only in the remote' bucket copyto "$remote/${files[0]}" "$remote/$(sed -E 's/^consul-[0-9]{4}/consul-2020/' <<<"${files[0]}")"

temporary_jobs() { kube get events -o json | jq -r '.items[].involvedObject | select(.kind == "Job").name' | grep -- -snapshot-tmp- | sort -u | wc -l; }
jobs_before=$(temporary_jobs)
snapshot list --key web/color
expect 'list --key reads both locations' 0 ' remote ' ' both ' ' claim '
check 'and shows the changes' test "$(changes)" = 'absent absent created unchanged changed'
check 'with one temporary pod' test "$(temporary_jobs)" = $((jobs_before + 1))
read -ra advice <<<"$(tail -n 1 <<<"$err")"
check 'get prints the previous value' test "$("$KUBECTL_CONSUL" snapshot get -n "$namespace" "${advice[4]}" web/color)" = blue

consul_in consul-0 acl policy create -name color -rules 'key "web/color" { policy = "write" }
agent_prefix "" { policy = "read" }
node_prefix "" { policy = "read" }
operator = "read"' >/dev/null
consul_in consul-0 acl token create -policy-name color -format json | jq -j .SecretID >"$scratch/token"
plugin "${advice[@]:2}" --yes --token-file "$scratch/token"
expect 'the printed command restores the previous value' 0 '^1 key restored'
check 'with a token for only that key, and leaves its sibling' test "$(kv get web/color) $(kv get web/color-dark)" = 'blue gray'
snapshot restore latest --key web/color-dark --yes --token-file "$scratch/token"
expect 'that token cannot restore the sibling' 1 'key "web/color-dark"' 'key:write'

check 'a snapshot in the remote is damaged' put_in_bucket "${files[1]}"
snapshot list --key web/color --from "$remote" --remote-secret backup
expect 'it is shown as unread' 1 "Warning: cannot copy ${files[1]}"
check 'and the next snapshot is compared with the previous one' test "$(changes)" = 'absent absent unread created'
check 'no temporary pod is left' until_true 120 no_temporary_pods
