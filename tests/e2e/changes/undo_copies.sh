#!/usr/bin/env bash
# A restore over data and a change of the minor version first save a copy, or are refused. The manual's way back from an
# upgrade works with that copy. The image of 1.10.12 is a stand-in: see versions.sh.
# shellcheck disable=SC2016 # eval expands these expressions.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"

old=$(tests/lab/lab consul old)
given image_that_reports 1.10.12

has_value() { succeeds exec kv get kept && [ "$out" = "$1" ]; } # VALUE
saved_copy() { sed -n 's/^undo copy saved: //p' <<<"$out" | grep .; }
follow_refusal() { [ "$code" = 4 ] && has_hint_after "$1" consul && fill_in "FILE=$2" && follow; } # LABEL FILE

follow_way_back() { # COPY
	advice=$(sed -n '/^## Return to an earlier minor version/,/^## [^R]/s/^    //p' src/manual/upgrade.md)
	advice=${advice//-n consul/-n $namespace}
	fill_in "IMAGE=$old" "COPY=$1"
	follow
}

way_back() {
	local copy
	must_deploy_plain --replicas 1 --image "$old"
	given write_key
	ours upgrade 1.10.12 --yes
	expect 'an upgrade of a default cluster saves a copy' 0 '^undo copy saved: ' "^to return to $old"
	copy=$(saved_copy)
	given succeeds exec kv put kept newer
	ours snapshot list
	expect "the list names the copy's version" 0 "Undo copy $copy: .*saved by Consul ${old##*:} before"
	check "the manual's way back restores the old version and its data" \
		eval 'follow_way_back "$copy" && runs "${old##*:}" && has_value yes && eventually succeeds health'
}

removal() {
	local named
	given deploy_ours --replicas 1 --no-tls --image "$old"
	given succeeds snapshot schedule --schedule '0 0 1 1 *' --verify=false --storage-size 100Mi
	given write_key
	given succeeds snapshot save "$scratch/key.snap"
	for _ in 1 2 3 4 5; do given succeeds snapshot restore "$scratch/key.snap" --yes; done
	given kube delete lease consul-kubectl-consul
	ours snapshot restore "$scratch/key.snap" --yes
	check 'without the journal, a restore names and removes no copy' eval '[ "$code" = 0 ] && ! grep "old undo copy" <<<"$out$err"'
	ours upgrade 1.10.12 --yes
	check 'an upgrade removes no copy' eval '[ "$code" = 0 ] && ! grep "old undo copy" <<<"$out$err"'
	ours snapshot restore "$scratch/key.snap" --dry-run
	named=$(grep -oE 'the old undo copy [-0-9T:]+Z' <<<"$out" | awk '{ print $NF }' | tr -d : | paste -sd '|')
	ours snapshot restore "$scratch/key.snap" --yes
	expect 'a restore removes a copy that its dry run has named' 0 "removed the old undo copy consul-($named)\\."
}

without_schedule() {
	given deploy_ours --replicas 1 --no-tls --image "$old"
	given succeeds snapshot save "$scratch/empty.snap"
	check 'a cluster without data needs no copy' succeeds snapshot restore "$scratch/empty.snap" --yes
	given kube exec -i consul-0 -- consul config write - <<<$'Kind = "service-defaults"\nName = "web"'
	ours snapshot restore "$scratch/empty.snap" --dry-run
	expect 'a config entry is data' 4 'no copy can be saved'
	given write_key
	ours snapshot restore "$scratch/empty.snap" --yes
	check 'the refused restore saves a file' eval 'follow_refusal "to a file" own.snap && ! has_value yes'
	ours snapshot restore "$scratch/own.snap" --yes
	check 'that file has the data' has_value yes
	ours upgrade 1.10.12 --yes
	check 'a refused upgrade changes nothing' eval '[ "$code" = 4 ] && runs "${old##*:}"'

	given succeeds snapshot schedule --storage-size 100Mi
	given succeeds snapshot schedule --remove --yes
	ours snapshot restore "$scratch/own.snap" --yes
	expect 'the PVC of a removed schedule takes the copy' 0 '^undo copy saved: '
	given succeeds uninstall --yes
	ours deploy --image 1.10.12 --yes
	expect 'uninstalled servers start with their version, and save a copy' 0 '^undo copy saved: ' "^to return to $old"
	check 'they then run the new version' eval 'runs 1.10.12 && has_value yes'

	given image_that_reports 1.11.11
	given succeeds deploy -o yaml
	printf '%s\n' "$out" >"$scratch/previous.yaml"
	sed 's/:1\.10\.12/:1.11.11/' "$scratch/previous.yaml" >"$scratch/next.yaml"
	given succeeds uninstall --yes
	ours deploy -f "$scratch/next.yaml" --yes
	expect 'a file does not upgrade uninstalled data without a copy' 4 'with the previous image'
	given succeeds deploy -f "$scratch/previous.yaml" --yes
	ours deploy -f "$scratch/next.yaml" --yes
	expect 'after the previous image, the file saves a copy' 0 '^undo copy saved: '
	check 'the servers then run the version from the file' eval 'runs 1.11.11 && has_value yes'

	given image_that_reports 1.12.9
	given kube delete pvc consul-snapshots
	ours upgrade 1.12.9 --yes
	check 'the refused upgrade runs without a copy' eval 'follow_refusal "without a copy:" none && runs 1.12.9 && has_value yes'
}

[ $# -gt 0 ] || set -- way_back removal without_schedule
run_parts "$@"
