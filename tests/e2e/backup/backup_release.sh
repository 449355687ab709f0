#!/usr/bin/env bash
# A schedule without remote storage reports a data loss, and shows how to release the held snapshots.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"

snapshot() { plugin snapshot "$@" -n "$namespace" </dev/null; }
write_keys() { jq -n '[range(100) | {key: "app/\(.)"}]' | "$KUBECTL_CONSUL" exec -n "$namespace" -- kv import -; }

new_namespace release
must_deploy --replicas 1 --acls
given write_keys
snapshot schedule --storage-size 100Mi --schedule "0 $(date -u -d '12 hours' +%-H) * * *" --now
expect 'the first backup succeeds' 0
given succeeds exec -- kv delete -recurse app/
snapshot schedule --now
expect 'the next backup reports the loss' 0 'data may have been lost, because keys went from 100 to 0'
snapshot list
check 'list prints a command' has_hint 'consul snapshot schedule --release'
check 'the command succeeds' follow
snapshot list -o json
check 'both snapshots exist, and none is held' test "$(jq -c '[.items[].held]' <<<"$out")" = '[false,false]'
