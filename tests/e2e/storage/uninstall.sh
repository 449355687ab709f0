#!/usr/bin/env bash
# A cluster is deleted except for its backups, and restored. It has the longest name that deploy accepts.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'uninstall with backups and agents'

cluster=payments-platform-service-discovery-production-west1
mkdir "$scratch/bin"
ln -s "$KUBECTL_CONSUL" "$scratch/bin/kubectl-consul"
export PATH=$scratch/bin:$PATH

ours() { plugin "$@" -n "$namespace" --name "$cluster"; }
paste_command() { bash -c "$(grep -oE "kubectl $1 .*" <<<"$out"$'\n'"$err" || echo false)"; } # VERB

new_namespace uninstall
must_deploy --name "$cluster" --replicas 1 --acls
consul() { "$KUBECTL_CONSUL" exec -n "$namespace" --name "$cluster" -- "$@"; }
check 'a key is stored' until_true 120 consul kv put kept yes
ours snapshot schedule --verify=false --timeout 6m
expect 'a schedule is created' 0
check 'the printed command starts a backup' paste_command consul
check 'the backup succeeds' kube wait --for condition=complete --timeout 10m job --all
ours health -o wide
expect 'health finds the schedule' 0 CON540
ours client agent --keep-registrations=false
check 'agents are created' kube apply -f - <<<"$out"

ours uninstall --delete-data --delete-keys --keep-backups --yes
expect 'uninstall names the agents that remain' 0 "daemonset/$cluster-agent"
check 'the printed command deletes them' paste_command delete
check 'no workload or Service is left' prints_nothing kube get statefulset,daemonset,cronjob,service -o name
check 'the settings of the schedule are kept' kube get configmap "$cluster-snapshot"
has_only_backups() { [ "$(claims)" = "$cluster-snapshots" ]; }
check 'only the PVC of the backups is left' until_true 300 has_only_backups

must_deploy --name "$cluster" --replicas 1 --acls
ours snapshot fetch "$scratch/backup.snap" --timeout 10m
expect 'the backup is found' 0
ours snapshot restore "$scratch/backup.snap" --restore-acls --yes --timeout 10m
expect 'a new cluster restores the backup' 0
check 'the key is back' test "$(answer_of consul kv get kept)" = yes
