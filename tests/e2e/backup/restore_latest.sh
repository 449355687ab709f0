#!/usr/bin/env bash
# `snapshot restore latest`: after a loss of all volumes, the command that `health` prints brings back the data.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"

schedule() { succeeds snapshot schedule --schedule '0 0 1 1 *' --keep 1 "$@"; } # OPTION…
back_up() { succeeds snapshot schedule --now; }
has_all_keys() { consul_in consul-0 kv export shop/ | cmp - "$scratch/keys"; }
app_reads() { token=$(secret_of consul-app-shop CONSUL_HTTP_TOKEN) consul_in consul-0 kv get shop/1; }
is_restored() { eventually has_all_keys && eventually is_healthy_without CON124 && is_healthy_without CON125; }

write_keys() { # COUNT
	read_token
	consul_in consul-0 kv import "$(jq -cn "[range($1) | {key: \"shop/\(.)\", value: (\"$1-\(.)\" | @base64)}]")" &&
		consul_in consul-0 kv export shop/ >"$scratch/keys"
}

lose_all_volumes() {
	destroy consul-{0,1,2}
	eventually reports CON124 '' && eventually fails_with 'ACL not found' app_reads && eventually answers_with_leader
}
answers_with_leader() { token='' consul_in consul-0 catalog nodes; }

# Runs the first command on the screen of `health`.
follow_health() {
	hints '' health && follow && is_restored && eventually app_reads
}

three_servers() { # OPTION of the schedule…
	given deploy_ours --acls
	given eventually write_keys 30
	given succeeds client app shop --key-prefix shop/
	given app_reads
	given schedule "$@" --now
	expect '--now describes the snapshot' 0 '^snapshot .*Z: .* KiB, 30 keys, test restore passed$'
	given eventually succeeds health
	expect 'health shows the age of the backup' 0 '^last backup [0-9ms]+ ago$'

	given lose_all_volumes
	check 'the command of health restores the keys and the tokens' follow_health

	given eventually write_keys 40
	given back_up
	given lose_all_volumes
	# A job cannot save the empty cluster until it has a token again.
	ours deploy --reset-acls
	given schedule --now
	expect 'a job saves the empty cluster' 0 ' 0 keys, '
	ours health
	expect 'health dates that backup after the loss' 2 '^last backup .* ago, after the data loss$'
	ours snapshot restore latest --dry-run
	expect 'the plan restores the ACLs without an option' 0 'because the cluster has lost its own'
	check 'the command of health skips the empty snapshot' follow_health
	ours snapshot restore latest --yes
	expect 'the empty snapshot is not selected after the restore either' 4 'before the possible loss .* 40 keys'
}

in_remote() {
	local own=$namespace
	# shellcheck source=tests/e2e/support/backup/lib.sh
	source "$(dirname "$0")/../support/backup/lib.sh"
	namespace=$own
	given write_secret right
	three_servers --to "$remote" --remote-secret backup

	drop_namespace
	new_namespace rebuilt
	given write_secret right
	given deploy_ours --acls --replicas 1
	given schedule --to "$remote" --remote-secret backup
	ours snapshot restore latest --yes
	expect 'a new schedule explains how to restore its predecessor' 1 'pass the SAVED time'
	given back_up
	read_token
	check 'a rebuilt cluster is led to the snapshot of the lost cluster' eval 'follow_to_rebuild && is_restored'
	check 'its jobs work after the restore' back_up
}

follow_refusal() { hints 'consul snapshot restore' snapshot restore latest --yes && [ "$code" = 4 ] && follow; }

# The first refusal names the snapshot, and the second one asks whose ACLs the cluster will have.
follow_to_rebuild() {
	out=$(follow_refusal) err=''
	has_hint_after 'to rebuild that cluster' 'consul snapshot restore' && follow
}

# Starts a restore that waits at its question until a line is written to $scratch/answer. Sets $asker.
start_restore() { # OPTION…
	[ -p "$scratch/answer" ] || mkfifo "$scratch/answer"
	: >"$scratch/asked"
	python3 tests/e2e/support/answer.py "$scratch/answer" "$KUBECTL_CONSUL" snapshot restore latest -n "$namespace" "$@" >"$scratch/asked" &
	asker=$!
	eventually grep -F '(y/N)' "$scratch/asked"
}

# A file without links cannot outlive the process, however the process ends.
has_only_unnamed_files() { # PID
	[ "$(find -L "/proc/$1/fd" -type f -size +0 -perm 600 -printf '%n\n' | sort -u)" = 0 ]
}

one_server() {
	given deploy_ours --replicas 1 --no-tls
	given eventually write_keys 30
	given schedule --storage-size 100Mi --max-holds 0 --verify=false --now
	expect '--now does not claim a test restore' 0 '30 keys, not verified'
	given consul_in consul-0 kv put shop/1 wrong
	given start_restore --key-prefix shop/
	check 'the local copy has no name' has_only_unnamed_files "$(pgrep -P "$asker")"
	given back_up
	given succeeds snapshot list -o json
	check 'a job removes the planned snapshot' jq -e '.items | length == 1' <<<"$out"
	echo >"$scratch/answer"
	check 'the planned snapshot is still restored' eval 'wait "$asker" && has_all_keys'

	given succeeds snapshot save "$scratch/latest"
	given consul_in consul-0 kv delete shop/1
	advice="kubectl consul snapshot restore latest --key-prefix shop/ -n $namespace"
	check 'a local file takes precedence' eval 'follow && has_all_keys'
	rm "$scratch/latest"

	given succeeds snapshot schedule --keep 3
	# This edit stands in for the scripts of an earlier release, which do not report their file.
	given kube replace -f <(kube get cronjob consul-snapshot -o json | sed 's/ ($bytes $name)//')
	given back_up
	expect '--now describes a snapshot that the job does not report' 0 ' KiB, 30 keys, '

	given kube delete lease consul-kubectl-consul
	destroy consul-0
	given eventually reports CON125 ''
	given eventually exactly 1
	check 'without a journal, the command of health restores the keys' eval 'finding_cures CON125 latest && has_all_keys'

	destroy consul-0
	given eventually reports CON124 ''
	given back_up
	given kube delete lease consul-kubectl-consul
	check 'without a journal or holds, the refusal names the right snapshot' eval 'follow_refusal && is_restored'
}

[ $# -gt 0 ] || set -- one_server in_remote
run_parts "$@"
