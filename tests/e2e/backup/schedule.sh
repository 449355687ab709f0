#!/usr/bin/env bash
# Scheduled snapshots under Pod Security "restricted", with ACLs and TLS; and the health of all namespaces.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'scheduled snapshots'
new_namespace schedule
kubectl label namespace "$namespace" pod-security.kubernetes.io/enforce=restricted >/dev/null
must_deploy --replicas 1 --acls
"$KUBECTL_CONSUL" exec -n "$namespace" kv put greeting hello >/dev/null

plugin snapshot schedule -n "$namespace" --schedule 'at noon'
expect 'a wrong schedule is refused' 1 '--schedule'
plugin snapshot schedule -n "$namespace" --keep 2 --storage-size 100Mi --now
expect 'schedule makes a CronJob' 0 '^cronjob.batch/consul-snapshot created$' '^persistentvolumeclaim/consul-snapshots created$'
job() { # NAME: one of the schedule, at once
	kube create job --from=cronjob/consul-snapshot "$1" >/dev/null
	kube wait --for=condition=complete --timeout=5m "job/$1"
}
expect '--now waits for the first job' 0 '^job.batch/consul-snapshot-[a-z0-9]+ completed$' \
	'^snapshot .*Z: .*B, 1 key, test restore passed$'
plugin snapshot list -n "$namespace" -o wide
expect 'the backup exists when --now returns' 0 ' claim +yes +consul '

kube delete secret consul-snapshot >/dev/null
plugin health -n "$namespace"
expect "health names the jobs' missing Secret" 0 'CON546' 'secret/consul-snapshot does not exist' 'next +kubectl consul snapshot schedule'
plugin snapshot schedule -n "$namespace"
check 'CON546: the Secret is recreated' lacks CON546 "$KUBECTL_CONSUL" health -n "$namespace"

# Runs jobs at the same time, changed by a filter of jq. They have no owner, because the CronJob keeps only one completed job.
unowned_jobs() { # FILTER NAME...
	local name
	for name in "${@:2}"; do
		kube create job --from=cronjob/consul-snapshot "$name" --dry-run=client -o json
	done | jq "del(.metadata.ownerReferences) | .spec.backoffLimit = 0 | $1" | kube create -f - &&
		kube wait --for=condition=complete --timeout=5m job "${@:2}" &&
		kube delete job "${@:2}" --cascade=foreground
}
check 'two jobs that start together both succeed' unowned_jobs . second third
check 'and so does the next one' job fourth
check 'the newest two are kept' test "$(kube logs job/fourth | grep -c '^-.*\.snap$')" = 2
plugin snapshot fetch -n "$namespace" "$scratch/last.snap"
expect 'fetch copies the newest one' 0 '^snapshot saved: .*last.snap$' '^keys +1$'
plugin snapshot inspect "$scratch/last.snap" -o json
saved_at=$(jq -r .savedAt <<<"$out")
plugin snapshot list -n "$namespace" -o wide
expect 'list says that the jobs have verified them' 0 ' claim +yes +consul '
expect 'the list and the name have the time that inspect shows' 0 "^$saved_at .* consul-${saved_at//:/}\."
plugin snapshot schedule -n "$namespace" --show
expect '--show has that time' 0 "^last saved +$saved_at " '^holds +at most 4$'
plugin health -n "$namespace" -o json
check 'health has that time' test "$(jq -r .snapshots.lastSavedAt <<<"$out")" = "${saved_at:-unknown}"

# Earlier releases named a file after the end of its download.
named_at=$(date -u -d "$saved_at + 7 seconds" +%FT%TZ)
check 'a file gets the name of an earlier release' unowned_jobs \
	".spec.template.spec.containers[0].command[2] = \"cd /snapshots && mv consul-${saved_at//:/}.* consul-${named_at//:/}.snap\"" rename
plugin snapshot list -n "$namespace" -o wide
expect 'list shows the time in that file' 0 "^$saved_at .* consul-${named_at//:/}\.snap"
plugin snapshot fetch -n "$namespace" "$scratch/renamed.snap" --saved "$named_at"
expect '--saved still accepts the time in its name' 0 "^saved +$saved_at "

head -c 400000 /dev/urandom | base64 | head -c 400000 | "$KUBECTL_CONSUL" exec -n "$namespace" kv put large - >/dev/null
plugin snapshot schedule -n "$namespace" --keep 1000
expect 'it warns of snapshots that do not fit' 0 'the PVC is too small.*100.* MiB.*1000 snapshots'

# The exit code depends on the clusters of other tests.
is_among_all() { plugin health -A; grep -E "^HEALTHY +$namespace +consul " <<<"$out"; }
check 'health -A has a line for the cluster' until_true 300 is_among_all

kube patch cronjob consul-snapshot --type json -p '[{"op": "replace", "path": "/spec/jobTemplate/spec/backoffLimit", "value": 0},
	{"op": "replace", "path": "/spec/jobTemplate/spec/template/spec/containers/0/command/2", "value": "echo broken; exit 1"}]' >/dev/null
plugin snapshot schedule -n "$namespace" --now
expect "--now fails with the job's error" 1 'job consul-snapshot-[a-z0-9]+ failed: broken'

plugin snapshot schedule -n "$namespace" --remove
expect 'the schedule can be removed' 0 '^cronjob.batch/consul-snapshot deleted$' 'persistentvolumeclaim/consul-snapshots'
plugin snapshot schedule -n "$namespace"
expect 'and made again, with the same claim' 0 '^persistentvolumeclaim/consul-snapshots unchanged$'
plugin uninstall -n "$namespace" --yes
expect 'uninstall removes it, and keeps the snapshots' 0 '^cronjob.batch/consul-snapshot deleted$' '^  persistentvolumeclaim/consul-snapshots$'
plugin uninstall -n "$namespace" --yes --delete-data --delete-keys
expect 'unless the data is to go' 0 '^persistentvolumeclaim/consul-snapshots deleted$'
