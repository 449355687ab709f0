#!/usr/bin/env bash
# No server is stopped or added that cannot start, and commands that were interrupted can be finished.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'servers that could not start again; interrupted rotations'

pods() { kube get pods -l app.kubernetes.io/instance=consul -o jsonpath='{.items[*].metadata.uid}'; }
untouched() { [ "$(pods)" = "$before" ]; }
is_counted() { [ -n "$(kube get quota team -o jsonpath='{.status.used}')" ]; }

quota() { # HARD
	kube delete quota team --ignore-not-found >/dev/null
	kube create quota team --hard="$1" >/dev/null
	until_true 120 is_counted
}

# On a busy machine the verdict may be anything.
reports() { # PATTERN…
	local pattern
	plugin health -n "$namespace"
	for pattern; do grep -qE -- "$pattern" <<<"$out" || return 1; done
}
has_ended() { plugin "${@:2}"; [[ $out$err == *"$1"* ]] || { show_last; false; }; } # TEXT ARGUMENT…
is_unmarked() { lacks rotating kube get statefulset consul -o jsonpath='{.metadata.annotations}'; }

# signalled SIGNAL PATTERN ARGUMENT…: the plugin gets the signal as soon as it prints that.
signalled() {
	local pid
	rm -f "$scratch/signalled"
	"$KUBECTL_CONSUL" "${@:3}" >"$scratch/signalled" 2>&1 &
	pid=$!
	told_or_ended() { grep -qE "$1" "$scratch/signalled" || ! kill -0 "$pid"; }
	until_true 300 told_or_ended "$2"
	kill "-$1" "$pid" 2>/dev/null
	wait "$pid" 2>/dev/null
}

new_namespace comeback
nodes=$(kubectl get nodes --no-headers | wc -l) || exit 1
apart=''
[ "$nodes" != 3 ] || apart='affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
  {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app.kubernetes.io/instance: consul}}}]}}'
values() { printf '%s\n%s\n' "$apart" "$2" >"$scratch/$1.yaml"; } # NAME LINE
values first 'resources: {}'
must_deploy --acls --values "$scratch/first.yaml"
before=$(pods) || exit 1

quota limits.cpu=8,limits.memory=8Gi
plugin restart -n "$namespace" --yes
expect 'a quota that wants limits: restart is refused' 4 'would not start again.*must specify limits'
plugin restart -n "$namespace" --dry-run
expect 'and its dry run' 4 'would not start again'
values large 'resources: {limits: {cpu: 1, memory: 3Gi}}'
plugin deploy -n "$namespace" --values "$scratch/large.yaml" --yes
expect 'limits that fit the quota only twice are refused' 4 'resourcequota/team has no capacity'
values small 'resources: {limits: {cpu: 1, memory: 1Gi}}'
plugin deploy -n "$namespace" --values "$scratch/small.yaml" --dry-run
expect 'limits that fit are the way out' 0 'replace consul-'

quota pods=3
plugin restart -n "$namespace" --dry-run
expect 'a quota that is just full lets servers restart' 0 'replace consul-'
plugin deploy -n "$namespace" --values "$scratch/small.yaml" --dry-run
expect 'and be changed' 0 'replace consul-'
plugin scale 5 -n "$namespace" --yes
expect 'but has no room for more' 4 'has capacity for only 3 servers'
kube delete quota team >/dev/null

if [ -n "$apart" ]; then
	plugin scale 5 -n "$namespace" --dry-run
	expect 'five servers that must be apart do not fit on three nodes' 4 'each server needs its own node'
	plugin scale 5 -n "$namespace" --yes --skip-preflight --timeout 40s
	expect 'without the check the way back is printed' 124 'to go back: kubectl.consul scale 3'
	plugin scale 3 -n "$namespace" --yes --delete-claims
	expect 'and it works' 0
else
	echo "# skipped, since there are $nodes nodes and not 3: required anti-affinity"
fi

kube delete serviceaccount/consul configmap/consul-server >/dev/null
plugin restart -n "$namespace" --yes
expect 'without the ServiceAccount restart is refused' 4 'serviceaccount/consul does not exist'
check 'health tells of it' until_true 120 reports 'CON530 serviceaccount' 'CON530 configmap' 'kubectl.consul deploy'
plugin deploy -n "$namespace"
expect_success 'deploy creates both again' 'serviceaccount/consul created' 'configmap/consul-server created'
check 'no pod was deleted' untouched
plugin restart -n "$namespace" --dry-run
expect 'restart is possible again' 0 'replace consul-'

signalled TERM 'new gossip key written' rotate gossip-key -n "$namespace"
check 'health tells of an interrupted rotation' until_true 120 reports CON531 'rotate gossip-key'
check 'its command finishes it' has_ended 'an old key was removed' rotate gossip-key -n "$namespace"
check 'and the finding is gone' is_unmarked

signalled TERM 'has a new certificate' rotate certs -n "$namespace"
check 'the same for certificates' until_true 120 reports CON531 'rotate certs'
plugin rotate certs -n "$namespace"
check 'which are renewed then' is_unmarked
