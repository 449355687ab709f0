#!/usr/bin/env bash
# reap --services while other pods are starting all the time.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'reap on a busy cluster'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's pods are reached by their addresses"; exit 0; }

at() { curl -fsS --noproxy '*' "http://$server:8500/v1/$1" "${@:2}"; } # PATH
instances() { at "catalog/service/$1" | jq -e length; }                # SERVICE
has() { [ "$(instances "$1")" = "$2" ]; }                              # SERVICE NUMBER
reap() { plugin reap -n "$namespace" --services --pod-cidr "$network.0.0/16" --yes "$@"; }

pod() { # NAME COMMAND [JQ_FILTER]: the filter changes the spec
	kube run "$1" --image "$E2E_IMAGE" --restart Never --dry-run=client -o json --command -- sh -c "$2" |
		jq ".spec |= (.terminationGracePeriodSeconds = 1 | ${3:-.})" | kube create -f - >/dev/null
}

new_namespace catalog-busy
must_deploy --no-tls --replicas 1
server=$(kube get pod consul-0 -o 'jsonpath={.status.podIP}') || exit 1
network=${server%.*.*}
for i in $(seq 100); do
	at agent/service/register -X PUT -d "{\"ID\": \"dead-$i\", \"Name\": \"dead\", \"Address\": \"$network.251.$i\"}"
done
check 'there are 100 dead instances' until_true 120 has dead 100

# The hook keeps the address out of the pod's status until a key exists.
pod early "consul services register -http-addr $server:8500 -name early -address \$(hostname -i) && exec sleep 86400" \
	".containers[0].lifecycle.postStart.exec.command =
		[\"sh\", \"-c\", \"until wget -q -O - http://$server:8500/v1/kv/go; do sleep 1; done\"]"
check 'a pod registers during its postStart hook' until_true 300 has early 1
reap --dry-run -o json
reason='pod-starts'
[ -z "$(kube get pod early -o 'jsonpath={.status.podIP}')" ] || reason='address-in-use'
check "its instance is not dead: $reason" test "$(jq -r '.entries[] | select(.id == "early").reason' <<<"$out")" = "$reason"
at kv/go -X PUT -o /dev/null
check 'the hook ends' kube wait --for condition=Ready --timeout 5m pod early

pod stuck true '.volumes = [{name: "v", secret: {secretName: "missing"}}] | .containers[0].volumeMounts = [{name: "v", mountPath: "/v"}]'
check 'a pod that cannot start is scheduled' kube wait --for condition=PodScheduled --timeout 5m pod stuck
for ((i = 0; ; i++)); do
	pod "brief-$i" true && sleep 2 || break
	kube delete pod "brief-$((i - 3))" --ignore-not-found --wait=false >/dev/null
done &
starter=$!
at_exit "kill $starter 2>/dev/null"

# A pod of another test can have several containers, and then postpones the verdict.
runs=0
reaps_all() { runs=$((runs + 1)) && reap && [ "$code" = 0 ] && has dead 0; }
check 'reap removes the dead instances' until_true 1200 reaps_all
echo "#   runs: $runs; $(tail -n 1 <<<"$out")"
check 'the instance of the new pod is kept' has early 1
kill "$starter"

# The lab's nodes assign the address after the one in this file. The file is restored, so that other tests see no reuse.
last_address() { lab_node "$node" exec sh -c 'for file in /run/cni/*/last_reserved_ip.0; do cat "$file"; printf %s "$0" >"$file"; done' "$1"; }
registers_at_the_same_address() {
	local former
	kube delete pod successor --ignore-not-found && former=$(last_address "${address%.*}.$((${address##*.} - 1))") || return
	pod successor 'exec sleep 86400' ".nodeName = \"$node\"" && kube wait --for condition=Ready --timeout 5m pod successor
	last_address "$former"
	[ "$(kube get pod successor -o 'jsonpath={.status.podIP}')" = "$address" ] &&
		kube exec successor -- consul services register -http-addr "$server:8500" -name early -address "$address"
}
reuse_address() { until_true 600 registers_at_the_same_address; }
is_dead() { reap --dry-run -o json && jq -e '.entries[] | select(.id == "early").state == "dead"' <<<"$out"; }

node=$(node_of early) address=$(kube get pod early -o 'jsonpath={.status.podIP}')
kube delete pod early >/dev/null
check 'the instance is dead without its pod' until_true 1200 is_dead
answered reuse_address reap -n "$namespace" --services --pod-cidr "$network.0.0/16"
check 'a new pod has reused the address before the confirmation' test "$(kube get pod successor -o 'jsonpath={.status.podIP}')" = "$address"
check 'the instance at the reused address is kept' has early 1
