#!/usr/bin/env bash
# Scheduled snapshots under Pod Security "restricted", with ACLs and TLS; and the health of all namespaces.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

new_namespace schedule
kubectl label namespace "$namespace" pod-security.kubernetes.io/enforce=restricted >/dev/null
deploy_ours --acls >"$scratch/deploy" 2>&1 || { cat "$scratch/deploy"; exit 1; }
"$KUBECTL_CONSUL" exec -n "$namespace" kv put greeting hello >/dev/null

plugin snapshot schedule -n "$namespace" --schedule 'at noon'
expect 'a wrong schedule is refused' 1 '--schedule'
plugin snapshot schedule -n "$namespace" --keep 2 --storage-size 100Mi
expect 'schedule makes a CronJob' 0 '^cronjob.batch/consul-snapshot created$' '^persistentvolumeclaim/consul-snapshots created$' \
	'^No backup exists yet'
job() { # NAME: one of the schedule, at once
	kubectl -n "$namespace" create job --from=cronjob/consul-snapshot "$1" >/dev/null
	kubectl -n "$namespace" wait --for=condition=complete --timeout=120s "job/$1"
}
check 'its job saves a snapshot' job first
plugin_until 0 snapshot schedule -n "$namespace" --show
saved() { plugin health -n "$namespace" -o wide; [[ $out == *'the last scheduled snapshot was saved '* ]]; }
check 'health tells its age' until_true 60 saved

# Runs jobs at the same time, changed by a filter of jq. They have no owner, because the CronJob keeps only one completed job.
unowned_jobs() { # FILTER NAME...
	local name
	for name in "${@:2}"; do
		kubectl -n "$namespace" create job --from=cronjob/consul-snapshot "$name" --dry-run=client -o json
	done | jq "del(.metadata.ownerReferences) | .spec.backoffLimit = 0 | $1" | kubectl -n "$namespace" create -f - &&
		kubectl -n "$namespace" wait --for=condition=complete --timeout=5m job "${@:2}" &&
		kubectl -n "$namespace" delete job "${@:2}" --cascade=foreground
}
check 'two jobs that start together both succeed' unowned_jobs . second third
check 'and so does the next one' job fourth
check 'the newest two are kept' test "$(kubectl -n "$namespace" logs job/fourth | grep -c '^-.*\.snap$')" = 2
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
check 'health has that time' test "$(jq -r .snapshots.lastSavedAt <<<"$out")" = "$saved_at"

# Earlier releases named a file after the end of its download.
named_at=$(date -u -d "$saved_at + 7 seconds" +%FT%TZ)
check 'a file gets the name of an earlier release' unowned_jobs \
	".spec.template.spec.containers[0].command[2] = \"cd /snapshots && mv consul-${saved_at//:/}.* consul-${named_at//:/}.snap\"" rename
plugin snapshot list -n "$namespace" -o wide
expect 'list shows the time in that file' 0 "^$saved_at .* consul-${named_at//:/}\.snap"
plugin snapshot fetch -n "$namespace" "$scratch/renamed.snap" --saved "$named_at"
expect '--saved still accepts the time in its name' 0 "^saved +$saved_at "
plugin snapshot verify -n "$namespace" "$scratch/last.snap"
expect 'verify restores it into a throwaway server' 0 '^Consul v[0-9.]+.* restored ' '^keys +1 +1$'
tests/e2e/backup/spoil.py record <"$scratch/last.snap" >"$scratch/spoiled.snap"
plugin snapshot verify -n "$namespace" "$scratch/spoiled.snap"
expect "and fails with Consul's words for a file that it cannot load" 1 'cannot restore .*failed to restore snapshot'

head -c 400000 /dev/urandom | base64 | head -c 400000 | "$KUBECTL_CONSUL" exec -n "$namespace" kv put large - >/dev/null
plugin snapshot schedule -n "$namespace" --keep 1000
expect 'it warns of snapshots that do not fit' 0 'Warning: the PVC is too small. Its size is 100.* MiB, but 1000 snapshots'

is_among_all() { plugin health -A; grep -E "^HEALTHY +$namespace " <<<"$out"; }
until_true 300 is_among_all
expect 'health -A has a line for each cluster' "$code" "^HEALTHY +$namespace +consul "
plugin health -A --as someone-without-rights
expect 'without the right to search it says what is missing' 1 'list statefulsets \(apps\) and pods in all namespaces'

plugin snapshot schedule -n "$namespace" --remove
expect 'the schedule can be removed' 0 '^cronjob.batch/consul-snapshot deleted$' 'are kept in persistentvolumeclaim/consul-snapshots'
plugin snapshot schedule -n "$namespace"
expect 'and made again, with the same claim' 0 '^persistentvolumeclaim/consul-snapshots unchanged$'
plugin uninstall -n "$namespace" --yes
expect 'uninstall removes it, and keeps the snapshots' 0 '^cronjob.batch/consul-snapshot deleted$' '^  persistentvolumeclaim/consul-snapshots$'
plugin uninstall -n "$namespace" --yes --delete-data --delete-keys
expect 'unless the data is to go' 0 '^persistentvolumeclaim/consul-snapshots deleted$'
