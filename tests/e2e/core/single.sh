#!/usr/bin/env bash
# One server that bootstrapped alone becomes three: the new ones must join it, and not make clusters of their own, which
# they would with its bootstrap_expect of 1. Somebody else's cluster of one is refused, since that number is not ours.
# The three servers then serve the refusals of recover: while all restart, and with two peer sets.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'one server that becomes three'

value_on() { in_pod "$1" consul kv get -stale greeting; }
everywhere() { [ "$(value_on consul-0) $(value_on consul-1) $(value_on consul-2)" = 'hello hello hello' ]; }
same_cluster() { [ "$(answer_of voters consul-1), $(answer_of voters consul-2)" = "$(first_servers 3), $(first_servers 3)" ]; }
# Its whole life, in its own words: what bootstraps or is elected leads, were it but for a moment.
never_led() { lacks '[Bb]ootstrap = true|[Ee]ntering [Ll]eader state' kube logs "$1"; }
expected_in_config() {
	kube get configmap consul-server -o jsonpath='{.data.server\.json}' | grep -oE '"bootstrap_expect": [0-9]+'
}

new_namespace single
must_deploy --replicas 1
check 'a key is written' in_pod consul-0 consul kv put greeting hello

plugin scale 3 -n "$namespace" --dry-run
expect 'scale --dry-run shows what is changed first' 0 'bootstrap_expect from 1 to 3' 'replicas 1 -> 2'
check 'and does not change it' test "$(expected_in_config)" = '"bootstrap_expect": 1'

plugin scale 3 -n "$namespace" --yes --timeout 6m
expect 'scale 1 -> 3' 0 'bootstrap_expect from 1 to 3'
check '3 voters, nobody failed' exactly 3
check 'the new servers are in the same cluster' same_cluster
check 'consul-1 never bootstrapped nor led' never_led consul-1
check 'consul-2 never bootstrapped nor led' never_led consul-2
check 'the key is on every server' everywhere

plugin deploy -n "$namespace" --timeout 6m
expect 'deploy finds nothing to change' 0 'configmap/consul-server unchanged' 'statefulset.apps/consul unchanged'
check 'and keeps the 3' test "$(expected_in_config)" = '"bootstrap_expect": 3'

# All three leave, and are voters again one by one: more than a minute.
pod_addresses() { kube get pods -o jsonpath='{.items[*].status.podIP}'; }
has_other_addresses() { local now; now=$(pod_addresses) && [ "$now" != "$addresses" ]; }
addresses=$(pod_addresses) || exit 1
kube delete pods --all --wait=false >/dev/null
plugin recover -n "$namespace" --yes
expect 'recover is refused while all servers only restart' 4
plugin health -n "$namespace" --wait --timeout 6m
expect 'healthy after all pods were deleted' 0 'HEALTHY' '3/3 voters'
check 'with other addresses' has_other_addresses
check 'with the key on every server' until_true 120 everywhere

# Each of the two that are left is made to believe in another peer set, as after two recoveries by hand. At the same moment:
# the first would get the vote of the other, and its peer set would be that of both again.
for pod in consul-0 consul-2; do
	in_pod "$pod" sh -c 'printf "[{\"id\":\"%s\",\"address\":\"%s:8300\"},{\"id\":\"%s\",\"address\":\"192.0.2.1:8300\"}]" \
		"$(cat /consul/data/node-id)" "$POD_IP" "$(cat /proc/sys/kernel/random/uuid)" >/consul/data/raft/peers.json'
done
destroy consul-1
crash consul-0 &
crash consul-2
wait $!
sees_two_clusters() { plugin recover -n "$namespace" --yes; [ "$code" = 4 ] && [[ $err == *'two clusters'* ]]; }
check 'recover is refused with two peer sets' until_true 300 sees_two_clusters
show_last
drop_namespace

# ------------------------------------------------------------------------------------------------- somebody else's

new_namespace foreign-single
foreign_manifest | sed 's/replicas: 3/replicas: 1/; s/bootstrap-expect=3/bootstrap-expect=1/' |
	kube apply -f - >/dev/null
plugin health -n "$namespace" --wait --timeout 6m
expect 'one server that somebody else set up' 0 'HEALTHY'
what_is_there() {
	# Kubernetes may write the status of the StatefulSet later than health sees its pod ready.
	kube get statefulset,configmap,pvc -o json | jq '.items[] | del(.status, .metadata.resourceVersion)'
}
before=$(what_is_there) || exit 1
plugin scale 3 -n "$namespace" --yes
expect 'is not scaled: the new one would bootstrap' 4 'bootstrap_expect'
check 'nothing was changed' test "$(what_is_there)" = "$before"
