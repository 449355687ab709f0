#!/usr/bin/env bash
# A namespace whose injector gives every pod a first container that never ends, whether or not the pod opts out.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'injected sidecars'
needs_api mutatingadmissionpolicies

new_namespace sidecar
add_policy Mutating <<END
  reinvocationPolicy: Never
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        [JSONPatch{op: "add", path: "/spec/containers/0",
                   value: Object.spec.containers{name: "aws-otel", image: "$E2E_IMAGE",
                     command: ["dumb-init", "sleep", "100000"]}}]
END
is_injected() { kube run trial --image "$E2E_IMAGE" --dry-run=server -o yaml | grep aws-otel; }
check 'pods get a sidecar' until_true 300 is_injected

plugin deploy -n "$namespace" --image "$E2E_IMAGE" --preflight --set-config 'log_levle = "DEBUG"' --timeout 6m
expect 'the check reads its own container' 4 'invalid config key log_levle'
must_deploy
"$KUBECTL_CONSUL" exec -n "$namespace" kv put greeting hello >/dev/null

plugin snapshot schedule -n "$namespace" --schedule '* * * * *' --storage-size 100Mi
expect 'a schedule is made' 0
fetched() { "$KUBECTL_CONSUL" snapshot fetch -n "$namespace" "$scratch/$1" --overwrite; }
fetches_another() { fetched second.snap && ! cmp -s "$scratch/first.snap" "$scratch/second.snap"; }
check 'fetch finds the snapshot of the first job' until_true 600 fetched first.snap
check 'the first job does not block the next' until_true 600 fetches_another
plugin snapshot schedule -n "$namespace" --remove

# Two damaged servers: the third has no quorum.
for pod in consul-1 consul-2; do
	kube exec "$pod" -c consul -- sh -c \
		'cd /consul/data/raft && yes damaged | head -c 65536 >new && mv new raft.db && kill -QUIT 1'
done
prints_repair() { plugin recover -n "$namespace"; [[ $out$err == *consul-1-data.tar*consul-2-data.tar* ]]; }
check 'recover prints the repair' until_true 300 prints_repair
claim_uid() { kube get pvc data-consul-1 -o jsonpath='{.metadata.uid}'; }
old_claim=$(claim_uid)
sed -n '/^ *test ! -e consul-1-data.tar/,/^ *kubectl delete pod consul-1 /p' <<<"$out"$'\n'"$err" >"$scratch/repair"

sed 's/ -c repair / -c aws-otel /' "$scratch/repair" >"$scratch/misled"
(cd "$scratch" && bash misled) >/dev/null 2>&1
is_kept() { [ -s "$scratch/consul-1-data.tar.part" ] && [ "$(kube get pvc data-consul-1 \
	-o jsonpath='{.metadata.uid}{.metadata.deletionTimestamp}')" = "$old_claim" ]; }
check 'after an archive without the data, nothing is deleted' is_kept
check 'the repair runs as it was printed' bash -c 'cd "$1" && bash repair' - "$scratch"
check 'its archive has the damaged file' grep -q damaged <(tar xOf "$scratch/consul-1-data.tar" ./raft/raft.db)
