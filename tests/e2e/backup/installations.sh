#!/usr/bin/env bash
# Two installations never mix: equal renders that share a folder, a restore drill, and a copy of the namespace. A second
# namespace with the first one's render stands in for a second Kubernetes cluster, and kubectl for a backup tool.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/backup/lib.sh
source "$(dirname "$0")/../support/backup/lib.sh"

file=$scratch/cluster.yaml
cat >"$file" <<END
{replicas: 1, tls: false, acls: false, image: "$E2E_IMAGE", storageSize: 1Gi,
  snapshotSchedule: {schedule: "0 0 1 1 *", keep: 1, verify: false, to: "$remote", remoteSecret: backup}}
END
create_keys() { "$KUBECTL_CONSUL" deploy -n "$namespace" --values "$file" --secrets=only --timeout 8m; }
install_render() {
	write_secret right
	"$KUBECTL_CONSUL" deploy -n any-namespace --values "$file" --secrets=none -o yaml | sed "s/any-namespace/$namespace/g" |
		kube apply -f - && create_keys
}
write_owner() { consul_in consul-0 kv put owner "$1"; }
owner_is() { [ "$(consul_in consul-0 kv get owner)" = "$1" ]; }
backups() { in_bucket | grep '\.snap$' | grep -v '\.undo\.snap$'; }
files_of() { backups | grep -c -- "-$1\\."; } # SERIES
own_series() { kube get configmap consul-series -o "jsonpath={.data.own\\.$namespace}"; }
restores_own() { write_owner nobody && "$KUBECTL_CONSUL" snapshot restore -n "$namespace" latest --yes && until_true 120 owner_is "$1"; }

# ---------------------------------------------------------------------------------------- a shared folder

new_namespace production
production=$namespace
check 'production is installed from a render' install_render
write_owner production >/dev/null
kube delete configmap consul-series >/dev/null
check 'a job without its own series succeeds' job_ends Complete shared-1
check 'a second such job succeeds' job_ends Complete shared-2
check 'these jobs remove nothing from the shared series' test "$(backups | grep -c .)" = 2
plugin health -n "$namespace"
expect 'health reports the shared series' 0 CON546 'deploy --secrets=only'
check 'deploy --secrets=only creates the series' create_keys
series=$(own_series)
check 'latest still finds the earlier snapshots' restores_own production
check 'the undo copy has the new series' test "$(in_bucket | grep -c -- "-$series\\..*\\.undo\\.snap$")" = 1
check 'a job with its own series succeeds' job_ends Complete own-1
check 'a second job with that series succeeds' job_ends Complete own-2
check 'these jobs keep one snapshot of their series' test "$(files_of "$series")" = 1
check 'the earlier snapshots stay' test "$(backups | grep -c .)" = 3
check 'health no longer reports the shared series' lacks CON546 "$KUBECTL_CONSUL" health -n "$namespace"

new_namespace staging
check 'staging is installed from the same render' install_render
write_owner staging >/dev/null
check "staging's job succeeds" job_ends Complete first
check 'it removes no file of production' test "$(backups | grep -c .) $(files_of "$series")" = '4 1'
drop_namespace
namespace=$production
check "production restores its own snapshot, although staging's is newer" restores_own production
check 'a drill fetches the snapshot' "$KUBECTL_CONSUL" snapshot fetch -n "$namespace" "$scratch/drill.snap"
drop_namespace

# ------------------------------------------------------------------------- a drill, and a copy of its namespace

new_namespace drill
original=$namespace
plugin_deploy --image "$E2E_IMAGE" --replicas 1 --no-tls --storage-size 1Gi --timeout 8m
expect 'deploy says that no backup is scheduled' 0 '^backup +no backup scheduled'
plugin snapshot restore -n "$namespace" "$scratch/drill.snap" --restore-acls --yes
check 'the drill has the data' until_true 120 owner_is production
kube get serviceaccounts,configmaps,secrets,services,statefulsets -l app.kubernetes.io/instance=consul -o json |
	jq '.items[] | del(.status, .spec.clusterIPs, (.spec.clusterIP | select(. != "None"))) |
		.metadata |= {name, labels, annotations}' >"$scratch/objects"

new_namespace copy
copy=$namespace
kube create -f "$scratch/objects" >/dev/null
has_joined() { kube logs consul-0 | grep 'Join.* completed'; }
check 'the copy has finished its retry_join' until_true 300 has_joined
check 'the copy has not contacted the original' lacks 'Conflicting address' kube logs consul-0

# A copy whose retry_join names the original's namespace has the same effect as this join.
consul_in consul-0 join "consul.$original.svc" >/dev/null
namespace=$original
names_the_copy() { plugin health -n "$namespace" -o json; [[ $out == *CON325*"pod consul-0 in namespace $copy"* ]]; }
check 'health names the conflicting pod and its namespace' until_true 120 names_the_copy
kubectl delete statefulset consul -n "$copy" --cascade=foreground >/dev/null
is_alone() { lacks CON325 "$KUBECTL_CONSUL" health -n "$namespace"; }
check "CON325: deleting the copy's StatefulSet ends the conflict" until_lasting 400 is_alone
check 'the original has its data' owner_is production
