#!/usr/bin/env bash
# With the retention policy whenDeleted: Delete, uninstall keeps the PVCs even while the StatefulSet controller is busy.
# The StatefulSet has many replicas, so that one pass of the controller takes long enough to overlap with the deletion.
# Its pods are never scheduled, because only Kubernetes' controllers matter here.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

replicas=25

has_all_pods() { [ "$(kube get pods -o name | wc -l)" = "$replicas" ]; }
policy() { jq -r '.spec.persistentVolumeClaimRetentionPolicy.whenDeleted // empty'; }
live_policy() { kube get statefulset consul -o json | policy; }
recorded_policy() { kube get configmap consul-record -o json | jq -r '.data["statefulset.json"]' | policy; }

# A PVC that has an owner or is being deleted does not count, because Kubernetes is about to remove it.
kept_claims() {
	kube get pvc -o json | jq '[.items[].metadata | select((.ownerReferences or .deletionTimestamp) | not)] | length'
}

create_set() { # POLICY
	kube apply -f - >/dev/null <<END
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: consul
  labels: &labels
    app.kubernetes.io/name: consul
    app.kubernetes.io/component: server
    app.kubernetes.io/instance: consul
    app.kubernetes.io/managed-by: kubectl-consul
spec:
  serviceName: consul
  replicas: $replicas
  podManagementPolicy: Parallel
  persistentVolumeClaimRetentionPolicy: {whenDeleted: $1}
  selector: {matchLabels: *labels}
  template:
    metadata: {labels: *labels}
    spec: {schedulerName: none, containers: [{name: consul, image: $E2E_IMAGE}]}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: none, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
END
}

if ! kubectl explain statefulset.spec.persistentVolumeClaimRetentionPolicy >/dev/null 2>&1; then
	echo '# skipped: this Kubernetes has no PVC retention policy'
	exit 0
fi
new_namespace claims-kept
create_set Retain
live=$(live_policy) || exit 1
[ -n "$live" ] || { echo '# skipped: the PVC retention policy is disabled in this Kubernetes'; exit 0; }
check 'the StatefulSet has all its pods' until_true 180 has_all_pods

kube patch statefulset consul -p '{"spec":{"persistentVolumeClaimRetentionPolicy":{"whenDeleted":"Delete"}}}' >/dev/null
plugin uninstall -n "$namespace" --yes
expect 'uninstall runs directly after a change' 0 'retention policy to Retain' 'statefulset.apps/consul deleted'
check 'all PVCs are kept' test "$(kept_claims)" = "$replicas"
check 'the record has the original policy' test "$(recorded_policy)" = Delete
