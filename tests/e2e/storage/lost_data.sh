#!/usr/bin/env bash
# The journal across runs: a loss of all volumes, the PVCs that it leaves, and changes that are not a loss.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"

journal_has() { kube get lease consul-kubectl-consul -o json | jq -e ".metadata.annotations[\"kubectl-consul/journal\"] | fromjson | debug | $1"; }
has_replicas() { [ "$(kube get statefulset consul -o 'jsonpath={.spec.replicas}')" = "$1" ]; }
is_first() { list_findings && jq -e --arg code "$1" '.findings[0].code == $code' <<<"$out"; }
reports_no_loss() { eventually succeeds health && is_healthy_without CON124 && is_healthy_without CON125; }
write_keys() { in_pod consul-0 sh -c 'for i in $(seq "$1"); do consul kv put "$0/$i" x >/dev/null || exit; done' "$@"; } # PREFIX COUNT

lower_expect() {
	kube get configmap consul-server -o json | jq '.data["server.json"] |= (fromjson | .bootstrap_expect = 3 | tojson)' | kube replace -f -
}

all_have() { # SERVERS SUMMARY
	local pod
	for pod in $(first_servers "$1"); do
		diff <(echo "$2") <(consul_in "$pod" kv get -stale -recurse | cut -d / -f 1 | uniq -c | xargs) || return
	done
}

leftovers() {
	given deploy_ours --no-tls --replicas 5
	given eventually write_keys saved 5
	given succeeds snapshot save "$scratch/backup.snap"
	given eventually write_keys unsaved 40
	given succeeds scale 3 --yes
	check 'each run has one entry, with its result and its voters' journal_has \
		'.runs | map([.result, (.voters | length)]) == [["done", 5], ["done", 3]] and .[1].command == "scale 3 --yes"'
	given destroy consul-0 consul-1 consul-2
	check 'the loss is the first finding' eventually is_first CON124
	given lower_expect
	given delete_pods consul-0 consul-1 consul-2
	check 'the empty servers elect a leader' eventually exactly 3
	ours health
	expect 'the verdict stays CRITICAL' 2 CON124
	ours scale 5 --yes --delete-claims
	expect 'the last copies are not deleted before a restore' 4 data-consul-3
	ours deploy
	check 'another run does not hide the loss' is_first CON124
	check 'CON124: a restore ends the finding' page_cures CON124 'snapshot restore' latest=backup.snap

	for command in 'scale 5 --force --skip-preflight' 'deploy --replicas 5'; do
		# shellcheck disable=SC2086
		ours $command --yes
		expect "$command refuses the PVCs of the lost cluster" 4 data-consul-3
	done
	check 'no server was added' has_replicas 3

	given kube scale statefulset consul --replicas 4
	check 'health reports a server that was started on such a PVC' eventually reports CON126 ''
	ours scale 5 --yes --delete-claims
	expect 'no run continues over that server' 4 consul-3
	check 'CON126: the server is replaced' eventually follow_page CON126 replace SERVER=consul-3
	check 'the hint of scale replaces the other PVC' hint_unblocks 'consul scale' scale 5 --yes
	given eventually write_keys written 20
	check 'every server has the restored and the new keys, and no others' eventually all_have 5 '5 saved 20 written'
	check 'no loss is reported after the restore' reports_no_loss
}

with_acls() {
	given deploy_ours --replicas 1 --acls
	given write_key
	given succeeds snapshot schedule --storage-size 100Mi --now
	given destroy consul-0
	check 'with ACLs, the loss is the first finding' eventually is_first CON124
	check 'no finding advises new ACLs' lacks reset-acls list_findings
	ours deploy --reset-acls
	expect 'new ACLs do not make the cluster healthy' 2 CON124
	given succeeds snapshot schedule
	given succeeds snapshot schedule --now
	given succeeds snapshot list
	advice=$(sed -zE 's/ \\\n +/ /g' <<<"$err" | grep -E '^ +kubectl consul snapshot restore')
	check 'snapshot list leads to the snapshot from before the loss' eval 'follow && has_key && reports_no_loss'

	given destroy consul-0
	given eventually is_first CON124
	given follow_hint 'consul recover' recover --accept-data-loss
	given succeeds deploy --reset-acls
	check 'the user can accept the loss before the ACLs are repaired' reports_no_loss
}

without_journal() {
	given deploy_ours --no-tls
	given succeeds snapshot schedule --storage-size 100Mi --now
	given succeeds scale 4 --force --yes
	given kube annotate lease consul-kubectl-consul --overwrite 'kubectl-consul/journal={"runs": ['
	check 'a damaged journal blocks no command' succeeds scale 3 --yes
	given kube delete lease consul-kubectl-consul
	given destroy consul-0 consul-1 consul-2
	check 'the last backup shows a possible loss' eventually reports CON125 'snapshot restore latest'
	given eventually succeeds health
	ours scale 5 --yes
	expect 'the age of a PVC is enough for a refusal' 4 data-consul-3
	check 'CON124: the loss is accepted' eval 'follow_page CON124 accept-data-loss && reports_no_loss'
	given kube scale statefulset consul --replicas 0
	given eventually has_no pods -l app.kubernetes.io/component=server
	given kube delete statefulset/consul configmap/consul-record
	given eventually has_no controllerrevisions
	check 'a new StatefulSet does not start on that PVC' fails_with 'lost cluster' deploy_ours --datacenter dc1 --replicas 5 --yes
	given deploy_ours --datacenter dc1 --replicas 3 --yes
	check 'CON127: the PVC is deleted' eval 'page_cures CON127 delete-claims N=3 && has_no pvc/data-consul-3'
}

no_loss() {
	local pod former
	given deploy_ours --no-tls --replicas 5
	given write_key
	given succeeds scale 3 --yes
	for pod in consul-{0,1,2}; do given succeeds replace "$pod" --yes; done
	check 'replacing every server is no loss' reports_no_loss
	check 'an older PVC can still be used' succeeds scale 4 --force --yes
	given succeeds scale 3 --yes --delete-claims

	for pod in consul-{0,1,2}; do
		former=$(node_id "$pod")
		given destroy "$pod"
		given eventually is_another "$pod" "$former"
		given eventually succeeds health
	done
	check 'replacing every server with kubectl is no loss' reports_no_loss

	check 'the key has survived' has_key
}

[ $# -gt 0 ] || set -- leftovers with_acls without_journal no_loss
run_parts "$@"
