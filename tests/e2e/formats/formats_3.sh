#!/usr/bin/env bash
# A cluster of format 3, which commit 9fb4f92 creates: the record, and the snapshots of its schedule.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/formats/lib.sh
source "$(dirname "$0")/../support/formats/lib.sh"

the_rest_is_long 'clusters of format 3'
use_release 9fb4f92 || exit 0
size=1

keeps_its_snapshots() {
	check "$form: a job runs" job_completes first
	plugin snapshot list -n "$namespace"
	expect "$form: its snapshot is listed" 0 ' claim +no +consul '
	create_health_role
	grant fetcher get:cronjobs.batch get,create,delete:pods get,create:pods/exec
	may fetcher snapshot fetch "$scratch/old.snap"
	check "$form: it can be restored as latest" "$KUBECTL_CONSUL" snapshot restore latest -n "$namespace" --dry-run
	plugin snapshot schedule -n "$namespace"
	expect "$form: the schedule is renewed" 0 'consul-snapshots unchanged' 'cronjob.batch/consul-snapshot configured'
	check "$form: its token may find the leader now" grep 'operator = "read"' <(consul_in consul-0 acl policy read -name kubectl-consul-snapshot)
	check "$form: a job runs after that" job_completes second
	plugin snapshot list -n "$namespace"
	expect "$form: both snapshots are there" 0 ' claim +no +consul ' ' claim +yes +consul '
	check "$form: a third job runs" job_completes third
	plugin snapshot list -n "$namespace" -o json
	check "$form: the oldest has gone" jq -en 'input | .items | length == 2 and all(.verified)' <<<"$out"
}

release_creates record --acls --datacenter north --set-config 'log_level = "debug"' --mesh --values "$scratch/values.yaml"
release_schedules --keep 2
remember
stays_unchanged
keeps_its_snapshots
is_adopted
remember
is_upgraded
