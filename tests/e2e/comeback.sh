#!/usr/bin/env bash
# No server is stopped or added that cannot start, and commands that were interrupted can be finished.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

the_rest_is_long 'servers that could not start again; interrupted rotations and restores'

k() { kubectl -n "$namespace" "$@"; }
pods() { k get pods -l app.kubernetes.io/instance=consul -o jsonpath='{.items[*].metadata.uid}'; }
untouched() { [ "$(pods)" = "$before" ]; }
is_counted() { [ -n "$(k get quota team -o jsonpath='{.status.used}')" ]; }

quota() { # HARD
	k delete quota team --ignore-not-found >/dev/null
	k create quota team --hard="$1" >/dev/null
	until_true 120 is_counted
}

# signalled SIGNAL PATTERN ARGUMENT…: the plugin gets the signal as soon as it prints that.
signalled() {
	local pid
	"$KUBECTL_CONSUL" "${@:3}" >"$scratch/signalled" 2>&1 &
	pid=$!
	told_or_ended() { grep -qE "$1" "$scratch/signalled" || ! kill -0 "$pid"; }
	until_true 300 told_or_ended "$2"
	kill "-$1" "$pid" 2>/dev/null
	wait "$pid" 2>/dev/null
}

new_namespace comeback
check 'three servers' deploy_ours --acls
before=$(pods)

quota limits.cpu=8,limits.memory=8Gi
plugin restart -n "$namespace" --yes
expect 'a quota that wants limits: restart is refused' 4 'would not come back.*must specify limits'
plugin restart -n "$namespace" --dry-run
expect 'and its dry run' 4 'would not come back'
echo 'resources: {limits: {cpu: 1, memory: 3Gi}}' >"$scratch/large.yaml"
plugin deploy -n "$namespace" --values "$scratch/large.yaml"
expect 'limits that fit the quota only twice are refused' 4 'resourcequota/team has no room'
echo 'resources: {limits: {cpu: 1, memory: 1Gi}}' >"$scratch/small.yaml"
plugin deploy -n "$namespace" --values "$scratch/small.yaml" --dry-run
expect 'limits that fit are the way out' 0 'replace consul-'

quota pods=3
plugin restart -n "$namespace" --dry-run
expect 'a quota that is just full lets servers restart' 0 'replace consul-'
plugin deploy -n "$namespace" --values "$scratch/small.yaml" --dry-run
expect 'and be changed' 0 'replace consul-'
plugin scale 5 -n "$namespace" --yes
expect 'but has no room for more' 4 'has room for 3 servers'
k delete quota team >/dev/null

k delete serviceaccount consul >/dev/null
plugin restart -n "$namespace" --yes
expect 'without the ServiceAccount restart is refused' 4 'serviceaccount/consul does not exist'
plugin health -n "$namespace" --wait
expect 'health tells of it' 0 CON530 'kubectl.consul deploy'
check 'deploy creates it again' "$KUBECTL_CONSUL" deploy -n "$namespace"
check 'no pod was deleted' untouched
plugin restart -n "$namespace" --dry-run
expect 'restart is possible again' 0 'replace consul-'

signalled TERM 'new gossip key written' rotate gossip-key -n "$namespace"
plugin health -n "$namespace" --wait
expect 'health tells of an interrupted rotation' 0 CON531 'rotate gossip-key'
plugin rotate gossip-key -n "$namespace"
expect 'its command finishes it' 0 HEALTHY
check 'and the finding is gone' test "${out/CON531/}" = "$out"

# It is of a cluster without ACLs, and so lacks our tokens.
foreign=tests/unit/consul/fixtures/1.8.7/snapshot.tgz
signalled KILL '^snapshot restored' snapshot restore "$foreign" -n "$namespace" --yes
plugin snapshot restore "$foreign" -n "$namespace" --yes
expect 'a restore that was killed before it had made the tokens again is finished' 0 '^snapshot restored' HEALTHY
read_token
check 'Consul knows the token of the Secret' consul_in consul-0 acl token list
