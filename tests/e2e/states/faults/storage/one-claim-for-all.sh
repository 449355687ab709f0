# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/398
# Adapted. All servers mount one claim. They share a node, and two wait for the lock on raft's database.
# shellcheck disable=SC2154,SC2034

cause=CON118
says=(2 'CON118 .* PersistentVolumeClaim shared' 'volumeClaimTemplates' ' so CON402' ' so CON201' 'next kubectl describe statefulset consul')
also=CON103 # until the PVC is bound

make_state() {
	jq -n '{apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: {name: "shared"},
		spec: {accessModes: ["ReadWriteOnce"], resources: {requests: {storage: "100Mi"}}}}' | kube apply -f - &&
		apply_foreign 'del(.set.spec.volumeClaimTemplates) |
			pod.volumes = [{name: "data", persistentVolumeClaim: {claimName: "shared"}}]'
}

cure() { kube delete statefulset consul --cascade=foreground && apply_foreign .; }
