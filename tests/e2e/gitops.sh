#!/usr/bin/env bash
# The cluster of unattended.sh by render and `kubectl apply --prune`: three syncs, and the keys stay. Then a cluster of deploy
# moves to git.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

the_rest_is_long 'a cluster from a render'
# shellcheck source=tests/e2e/unattended/lib.sh
source "$(dirname "$0")/unattended/lib.sh"

render() { KUBECONFIG=/dev/null "$KUBECTL_CONSUL" deploy -n "$namespace" --values "$file" --secrets=none -o yaml; }
sync() {
	render >"$scratch/render.yaml" && kube apply -f "$scratch/render.yaml" --prune -l app.kubernetes.io/instance=consul \
		--prune-allowlist={core/v1/{Secret,ConfigMap,Service,PersistentVolumeClaim},apps/v1/StatefulSet,batch/v1/CronJob} \
		--prune-allowlist=networking.k8s.io/v1/NetworkPolicy
}
syncs_and_rolls_out() { sync && kube rollout status statefulset consul --timeout 15m; }
keys() { kube get secret/consul-{gossip,ca,acl,acl-bootstrap} configmap/consul-ca pvc/consul-snapshots -o 'jsonpath={..metadata.uid} {..data}'; }
has_same_keys() { local now; now=$(keys) && [ "$now" = "$first_keys" ]; }

new_locked_namespace gitops
write_file
check 'two renders are the same' cmp <(render) <(render)
check 'and have no Secret' test "$(render | grep -c '^kind: \(Secret\|StatefulSet\)$')" = 1
check 'an administrator grants the printed Role' grant_printed_role
check 'the first sync, before there are keys' sync
ci deploy --values "$file" --secrets=only --timeout 10m
expect 'one command creates them, and sets up the ACLs' 0 '^secret/consul-gossip created' '^HEALTHY'
first_keys=$(keys) before=$(servers_now)
measure_start
check 'a backup' backup_succeeds first
ci diff --values "$file"
expect 'deploy would make the same cluster' 0
check 'and lists no default as an edit' test "$out$err" = $'no object would change\nno server is restarted'

check 'the second sync' syncs_and_rolls_out
check 'keeps the keys' has_same_keys
check 'the certificate has 20 days left' let_certificate_age
ci deploy --values "$file" --secrets=only --timeout 10m
expect 'the same command renews it' 0 '^HEALTHY' '^renewal +run deploy again from 2'
check 'for a year' lasts_days consul-tls 360
check 'all servers present it' on_all presents consul-tls
check 'no server has restarted so far' test "$(servers_now)" = "$before"

write_file 'config: {log_level: debug}'
check 'the third sync, with a change' syncs_and_rolls_out
check 'all servers have its setting' on_all logs_at debug
check 'the keys are the first ones' has_same_keys
healthy_again
check 'the jobs still work' backup_succeeds later
measured 'three syncs and a renewal'
measure_stop

kube delete secret consul-gossip >/dev/null
ci deploy --values "$file" --secrets=only
expect 'a lost key is not replaced under running servers' 4 'consul-gossip'
kubectl delete namespace "$namespace" --wait=false >/dev/null

# ------------------------------------------------------------------------- from the render with keys to this one

new_namespace gitops-move
printf 'replicas: 1\nimage: %s\nstorageSize: 1Gi\n' "$E2E_IMAGE" >"$file"
plugin deploy -n "$namespace" --values "$file" -o yaml
expect 'the render with keys warns' 0 'each render has other keys'
kube apply -f - <<<"$out" >/dev/null
plugin deploy -n "$namespace" --values "$file" --secrets=only --timeout 10m
expect 'the command takes those keys over' 0 '^HEALTHY'
keys() { kube get secret/consul-{gossip,ca,tls} configmap/consul-ca pod/consul-0 -o 'jsonpath={..metadata.uid} {..data}'; }
first_keys=$(keys)
check 'a sync without them' sync
check 'prunes none, and restarts no server' has_same_keys

printf 'podLabels: {team: a}\nconfig: {log_level: warn}\n' >>"$file"
check 'a sync with values' syncs_and_rolls_out
sed -i 's/team: a/team: b/; s/warn/debug/' "$file"
echo 'certificateNames: [consul.example.org]' >>"$file"
plugin deploy -n "$namespace" --values "$file" --yes --timeout 10m
expect 'deploy changes what a sync has set' 0 '^HEALTHY'
check 'the server has that' logs_at consul-0 debug
first_keys=$(keys)
check 'the next sync' syncs_and_rolls_out
check 'restarts no server' has_same_keys
