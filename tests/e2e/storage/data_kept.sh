#!/usr/bin/env bash
# Servers whose data goes with their container, their pod or their claim: health says so, nothing that the plugin does erases
# the last copy, and a snapshot can be saved where there is no leader.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'servers without a lasting volume'

# servers NUMBER MOUNT VOLUMES CLAIMS: as people write them, without this program. $join: more arguments of Consul.
servers() {
	kube apply -f - <<END
apiVersion: v1
kind: Service
metadata: {name: registry}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: registry}, ports: [{port: 8301}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: registry}
spec:
  serviceName: registry
  replicas: $1
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: registry}}
  template:
    metadata: {labels: {app: registry}}
    spec:
      terminationGracePeriodSeconds: 0 # a killed server does not vote any more
      containers:
      - name: consul
        image: $E2E_IMAGE
        args: [agent, -server, -bootstrap-expect=$1$join]
        volumeMounts: $2
      volumes: $3
  volumeClaimTemplates: $4
END
} >/dev/null

ours() { plugin "$1" -n "$namespace" --name registry "${@:2}"; }
address() { kube get pod "$1" -o jsonpath='{.status.podIP}'; }
put() { in_pod registry-0 consul kv put kept "$namespace"; }
is_kept() { [ "$(in_pod registry-0 consul kv get -stale kept)" = "$namespace" ]; }
has_code() { ours health; [ "$code" = "$1" ]; }

begin() { # NAME NUMBER MOUNT VOLUMES CLAIMS
	new_namespace "$1"
	servers "${@:2}"
	check "$1: $2 servers take a key" until_true 180 put
}

lose_the_other() {
	delete_pods registry-1 --grace-period=0 --force 2>/dev/null
	check 'without the other server, health is CRITICAL' until_true 120 has_code 2
}

# What a refusal says is pasted as it stands.
paste_hint() { (cd "$scratch" && sed -n 's/^hint: save the data first: kubectl consul//p' err |
	xargs "$KUBECTL_CONSUL" && test -s registry.snap); }

refuses_to_erase() { ours recover --yes; [[ $err == *'would lose its data'* ]]; }

# The two are joined once, by hand: the one that comes back finds nobody.
on_no_volume() {
	join=''
	new_namespace on-no-volume
	servers 2 '[]' '[]' '[]'
	joined() { in_pod registry-1 consul join "$(address registry-0)"; }
	check 'on no volume: 2 servers find each other' until_true 180 joined
	check 'and take a key' until_true 120 put
	until_true 120 has_code 0
	expect 'health warns that the data is on no volume' 0 CON114
	ours failover --yes
	expect 'failover crashes none of them' 4 'would lose its data'
	lose_the_other
	# A leader takes some seconds to find out that it is alone.
	until_true 120 refuses_to_erase
	expect 'recover refuses to end the last one' 4 'registry-0 would lose its data' 'kubectl consul snapshot save '
	check 'the command that it prints saves a snapshot' paste_hint
	ours recover --force --yes
	expect '--force does not change that' 4 'registry-0 would lose its data'
	check 'the key is there' is_kept
}

# On a busy machine a server may not answer for a moment: then the command is typed again.
recovers() {
	rm -f "$scratch/before.snap"
	ours recover --yes --snapshot "$scratch/before.snap" --timeout 2m
	[[ $out == *'snapshot saved'* ]]
}
is_led_and_kept() { [ "$(in_pod registry-0 consul kv get kept)" = "$namespace" ]; }

in_the_pod() {
	join=', -retry-join=registry, -retry-interval=2s'
	begin in-the-pod 2 '[{name: data, mountPath: /consul/data}]' '[{name: data, emptyDir: {}}]' '[]'
	until_true 120 has_code 0
	expect 'health warns that the data goes with the pod' 0 CON115
	lose_the_other
	plugin_until 0 recover -n "$namespace" --name registry
	expect 'recover shows what it would do, and offers a snapshot' 0 '--snapshot FILE'
	check 'recover saves a snapshot, and goes on' until_true 240 recovers
	check 'the snapshot is there' test -s "$scratch/before.snap"
	check 'there is a leader, and the key' until_true 120 is_led_and_kept
}

on_a_deleted_claim() {
	join=''
	begin on-a-deleted-claim 1 '[{name: data, mountPath: /consul/data}]' '[]' \
		'[{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}}]'
	kube delete pvc --all --wait=false >/dev/null
	ours health
	expect 'health names the claim that is being deleted' 3 CON116 data-registry-0
	ours recover --force --yes
	expect 'recover leaves the server alone' 4
	ours failover --yes
	expect 'failover does, too' 4
	check 'the key is there' is_kept
}

on_no_volume
drop_namespace
in_the_pod
drop_namespace
on_a_deleted_claim
