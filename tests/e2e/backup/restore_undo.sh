#!/usr/bin/env bash
# A restore can be undone, also after it was killed, and `latest` does not erase data that a user has rescued.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"
# shellcheck source=tests/e2e/support/backup/kills.sh
source "$(dirname "$0")/../support/backup/kills.sh"

export_keys() { consul_in consul-0 kv export; }
has_keys() { export_keys | cmp - "$scratch/$1"; } # EXPORT
listed() { succeeds snapshot list -o json && jq -e "$1" <<<"$out"; } # FILTER
follow_undo() { has_hint_after 'To undo the restore' 'consul snapshot restore' && follow; }
saved_copy() { sed -n 's/^undo copy saved: //p' <<<"$out"; }
restore_file() { succeeds snapshot restore "$scratch/backup.snap" --yes; }

write_entry() { # PROTOCOL
	kube exec -i consul-0 -- consul config write - <<<"{\"Kind\": \"service-defaults\", \"Name\": \"web\", \"Protocol\": \"$1\"}"
}

write_keys() { # PREFIX COUNT
	consul_in consul-0 kv import "$(jq -cn "[range($2) | {key: \"$1/\(.)\", value: (\"$1-\(.)\" | @base64)}]")"
}

# Leaves a backup of the export "saved", and a cluster that has the export "all".
prepare() { # OPTION of the schedule…
	given deploy_ours --replicas 1 --no-tls
	given eventually write_keys saved 20
	export_keys >"$scratch/saved"
	given succeeds snapshot schedule --schedule '0 0 1 1 *' --verify=false "$@" --now
	given write_keys newer 40
	export_keys >"$scratch/all"
}

undo_after_kills() { # PLACE
	check "$1: a restore is killed before it has saved a copy" is_killed "$before_copy" latest
	check "$1: a restore is killed after the copy" is_killed "$after_copy" latest
	check "$1: a restore is killed after the upload" is_killed "$during_remaining_steps" latest
	check "$1: latest is the backup, and not a copy" has_keys saved
	given write_keys meanwhile 1
	export_keys >"$scratch/meanwhile"
	ours snapshot restore latest --yes
	expect "$1: the same command finishes the restore" 0 'only its remaining steps'
	check "$1: it keeps a write after the upload" has_keys meanwhile
	check "$1: the printed command undoes the restore" eval 'follow_undo && has_keys all'
	given succeeds snapshot restore latest --yes
	check "$1: the next restore can be undone as well" eval 'has_keys saved && follow_undo && has_keys all'
	given succeeds snapshot restore latest --yes
	given succeeds snapshot schedule --now
	check "$1: five copies and both backups remain" listed '(.undoCopies | length) == 5 and (.items | length) == 2'
}

in_volume() {
	prepare --storage-size 100Mi
	ours snapshot inspect latest
	expect 'inspect accepts latest' 0 '^keys +20$'
	undo_after_kills PVC
	given listed .items
	ours snapshot verify "$(jq -r '.undoCopies[-1].savedAt' <<<"$out")"
	expect 'verify accepts the time of a copy' 0 '^keys +60 +60$'
}

in_remote() {
	local own=$namespace
	# shellcheck source=tests/e2e/support/backup/lib.sh
	source "$(dirname "$0")/../support/backup/lib.sh"
	namespace=$own
	given write_secret right
	prepare --to "$remote" --remote-secret backup
	undo_after_kills remote
}

# The copies differ from the backup in one record, and have as many keys as the backup.
retries() {
	local value_copy entry_copy named run
	given deploy_ours --replicas 1 --no-tls
	given eventually write_keys saved 20
	given write_entry tcp
	given succeeds snapshot save "$scratch/backup.snap"
	given succeeds snapshot schedule --schedule '0 0 1 1 *' --verify=false --storage-size 100Mi
	given restore_file
	given consul_in consul-0 kv put saved/1 overwritten
	export_keys >"$scratch/overwritten"
	given restore_file
	value_copy=$(saved_copy)
	given write_entry http
	given restore_file
	entry_copy=$(saved_copy)
	for run in 4 5; do given restore_file; done
	for run in 6 7 8; do
		given succeeds snapshot restore "$scratch/backup.snap" --dry-run
		named=$(tr '\n' ' ' <<<"$out" | sed -n 's/.* the old undo copy \([^ ]*\) .*/\1/p')
		given restore_file
		expect "restore $run removes the copy that its dry run has named" 0 "removed the old undo copy consul-${named//:/}\\."
	done
	check 'five copies remain, and two of them have no changes' \
		listed '[.undoCopies[].name | capture("-n(?<n>[0-9]+)").n] == ["21", "1", "1", "0", "0"]'
	given succeeds snapshot restore "$value_copy" --yes
	check 'the overwritten value has survived' has_keys overwritten
	given succeeds snapshot restore "$entry_copy" --yes
	consul_in consul-0 config read -kind service-defaults -name web >"$scratch/entry"
	check 'the changed config entry has survived' grep -F '"http"' "$scratch/entry"
}

# Binds a new PVC to the retained volume.
attach_volume() { # VOLUME
	kube scale statefulset consul --replicas 0 && kube wait --for delete --timeout 5m pod/consul-0 &&
		kube delete pvc data-consul-0 && kubectl patch pv "$1" -p '{"spec":{"claimRef":{"uid":null,"resourceVersion":null}}}' &&
		kube create -f "$scratch/claim" && kube wait --for 'jsonpath={.status.phase}=Bound' --timeout 5m pvc/data-consul-0 &&
		kubectl patch pv "$1" -p '{"spec":{"persistentVolumeReclaimPolicy":"Delete"}}' &&
		kube scale statefulset consul --replicas 1
}

lose_volume() { destroy consul-0 && eventually reports CON124 latest && eventually exactly 1; }

rescues() {
	local volume asker
	prepare --storage-size 100Mi
	given succeeds snapshot save "$scratch/own.snap"
	volume=$(kube get pvc data-consul-0 -o 'jsonpath={.spec.volumeName}')
	kube get pvc data-consul-0 -o json | jq '{apiVersion, kind, spec, metadata: (.metadata | {name, labels})}' >"$scratch/claim"
	given kubectl patch pv "$volume" -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'
	given lose_volume
	ours deploy
	given attach_volume "$volume"
	check 'a volume that is attached again ends the finding' eval 'eventually is_healthy_without CON124 && lacks_finding CON125'
	check 'it has all keys' has_keys all

	given lose_volume
	given eventually tests/e2e/support/forwarded "$namespace" consul-0 \
		curl -fsS --noproxy '*' -X PUT --data-binary "@$scratch/own.snap" '{}/v1/snapshot'
	ours snapshot restore latest --yes
	expect 'latest refuses if the cluster has more data' 4 '60 in the cluster, 20 in the snapshot'
	check 'the refusal ends the finding without a restore' \
		eval 'has_hint "consul recover" && follow && is_healthy_without CON124 && has_keys all'

	given lose_volume
	mkfifo "$scratch/answer"
	python3 tests/e2e/support/answer.py "$scratch/answer" "$KUBECTL_CONSUL" snapshot restore latest -n "$namespace" >"$scratch/asked" &
	asker=$!
	given eventually grep -F '(y/N)' "$scratch/asked"
	given succeeds snapshot restore latest --yes
	given write_keys newer 40
	echo >"$scratch/answer"
	wait "$asker"
	out=$(tr -d '\r' <"$scratch/asked") err=''
	check 'a restore asks again after another restore' test "$(grep -cF '(y/N)' <<<"$out")" = 2
	check 'its copy has the writes after the other restore' eval 'follow_undo && has_keys all'
}

[ $# -gt 0 ] || set -- in_volume in_remote retries rescues
run_parts "$@"
