#!/usr/bin/env bash
# One cluster in several StatefulSets, as for zones; and servers that a Deployment runs.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'several StatefulSets, and a Deployment'

service() {
	cat <<-YAML
		apiVersion: v1
		kind: Service
		metadata: {name: registry}
		spec:
		  clusterIP: None
		  publishNotReadyAddresses: true
		  selector: {app: registry}
		  ports: [{name: server, port: 8300}]
	YAML
}

pod_template() { # ZONE ARGUMENT…: with a volume named data
	cat <<-YAML
		  template:
		    metadata: {labels: {app: registry, zone: $1}}
		    spec:
		      terminationGracePeriodSeconds: 10
		      containers:
		      - name: consul
		        image: $E2E_IMAGE
		        args: [agent, -server, -data-dir=/consul/data, -disable-host-node-id, $(IFS=,; echo "${*:2}")]
		        volumeMounts: [{name: data, mountPath: /consul/data}]
	YAML
}

zone() { # NAME: a StatefulSet with one of three servers
	cat <<-YAML
		---
		apiVersion: apps/v1
		kind: StatefulSet
		metadata: {name: registry-$1}
		spec:
		  serviceName: registry
		  replicas: 1
		  selector: {matchLabels: {app: registry, zone: $1}}
		$(pod_template "$1" -bootstrap-expect=3 -retry-interval=1s -retry-join=registry)
		  volumeClaimTemplates:
		  - metadata: {name: data}
		    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}
	YAML
}

deployment() {
	cat <<-YAML
		apiVersion: apps/v1
		kind: Deployment
		metadata: {name: registry}
		spec:
		  selector: {matchLabels: {app: registry}}
		$(pod_template a -bootstrap-expect=1)
		      volumes: [{name: data, emptyDir: {}}]
	YAML
}

new_namespace zones
{ service && zone a && zone b && zone c; } | kube apply -f - >/dev/null
plugin health -n "$namespace" --wait --timeout 6m
expect 'a cluster in three StatefulSets is found' 0 'HEALTHY'
plugin_until 0 health -n "$namespace" --name registry-a -o wide
expect 'health of one names the servers of the others' 0 '3/3 voters' 'registry-b-0' 'registry-c-0' 'across 3 StatefulSets'
in_pod registry-a-0 consul kv put kept yes >/dev/null

plugin scale 2 --name registry-a -n "$namespace" --dry-run
expect 'scale counts the servers of all' 4 '4 servers tolerate the same number'
plugin scale 3 --name registry-a -n "$namespace" --yes --timeout 5m
expect 'one StatefulSet is scaled up' 0
plugin_until 0 health -n "$namespace" --name registry-b
expect 'all five are voters' 0 '5/5 voters' 'registry-a-2'
plugin scale 1 --name registry-a -n "$namespace" --yes --timeout 5m
expect 'and down again' 0
plugin_until 0 health -n "$namespace" --name registry-a
expect 'three voters are left' 0 '3/3 voters'

kube scale statefulset/registry-b statefulset/registry-c --replicas=0 >/dev/null
again='kubectl scale statefulset/registry-b --replicas=1 .*&& kubectl scale statefulset/registry-c --replicas=1'
says_again() { plugin health --name registry-a -n "$namespace" && [ "$code" = 2 ] && grep -qE "$again" <<<"$out"; }
until_true 300 says_again
expect 'health tells how to scale up again what was scaled to 0' 2 'quorum of 2 lost' "$again"
plugin recover --name registry-a -n "$namespace"
expect 'so does recover, and changes nothing' 4 "$again"
bash -c "$(grep -oE "$again -n $namespace" <<<"$err" | head -n 1)" >/dev/null
# A server may list another as leaving for minutes after that: health then rightly says DEGRADED.
all_vote() { plugin health -n "$namespace" --name registry-a && grep -E '^(HEALTHY|DEGRADED) .* 3/3 voters .* leader ' <<<"$out"; }
check 'that brings all voters back' until_true 300 all_vote
has_key() { [ "$(in_pod "$1" consul kv get -stale kept)" = yes ]; } # its own copy
for pod in registry-{a,b,c}-0; do check "$pod has the data" until_true 300 has_key "$pod"; done
drop_namespace

new_namespace deployment
deployment | kube apply -f - >/dev/null
plugin health -n "$namespace" --wait --timeout 6m
plugin_until 0 health -n "$namespace"
expect 'servers of a Deployment are judged' 0 'HEALTHY' 'Deployment registry, not in a StatefulSet'
