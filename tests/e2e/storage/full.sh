#!/usr/bin/env bash
# Data volumes that fill up: first a warning, then no write commits, and no server may be stopped. The volumes are 24 MiB of
# memory each.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'full volumes'

uids() { kube get pods -o 'jsonpath={.items[*].metadata.uid}'; }
fill() { in_pod "$1" sh -c "head -c $2 /dev/zero >/consul/data/filler 2>/dev/null; true"; } # POD BYTES
write() { in_pod "$1" sh -c 'head -c 400000 /dev/urandom | timeout 20 consul kv put big -'; } # POD
says() { plugin health -n "$namespace" "${@:2}"; grep -q "$1" <<<"$out"; } # PATTERN [OPTION…]

new_namespace full
{
	foreign_manifest | sed '/^  volumeClaimTemplates:/,$d; s/^  replicas: 3/&\n  podManagementPolicy: Parallel/'
	echo '      volumes: [{name: data, emptyDir: {medium: Memory, sizeLimit: 24Mi}}]'
} | kube apply -f - >/dev/null
# Servers that start together may each find only themselves.
joins() { in_pod consul-0 consul join "$(kube get pod "$1" -o 'jsonpath={.status.podIP}')"; }
until_true 300 joins consul-1 && until_true 300 joins consul-2
plugin health -n "$namespace" --wait --timeout 6m
expect 'the servers start' 0 HEALTHY
# An agent does not respond to /v1/agent/self until its own registration is committed, so health could not detect the stall.
all_are_registered() { [ "$(in_pod consul-0 consul catalog nodes -detailed | grep -c 'lan=')" = 3 ]; }
check 'the servers have registered their nodes' until_true 300 all_are_registered

first=$(answer_of leader)
mapfile -t followers < <(first_servers 3 | tr ' ' '\n' | grep -v "^$first$")
fill "${followers[0]}" 22000000
until_true 120 says CON131 --deep || true
expect 'a volume that fills is a warning' 0 HEALTHY "the data volume of ${followers[0]} is (8|9)[0-9] % full"

for pod in "${followers[@]}"; do fill "$pod" 26000000; done
write "$first" >/dev/null 2>&1 && not_ok 'a write hangs'
until_true 120 says CON414 || true
expect 'writes that do not commit are critical' 2 'CRITICAL .* writes do not commit' "volumes of ${followers[0]} and ${followers[1]} are full"
before=$(uids) || exit 1
plugin restart -n "$namespace" --yes
expect 'restart is refused' 4 'while writes cannot be committed'
check 'all pods are still there' test "$(uids)" = "$before"

for pod in "${followers[@]}"; do in_pod "$pod" rm /consul/data/filler; done
plugin health -n "$namespace" --wait --timeout 6m
expect 'with room the cluster is healthy again' 0 HEALTHY
check 'and takes writes' write "$first"
