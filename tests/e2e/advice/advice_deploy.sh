#!/usr/bin/env bash
# Advice for a single server that deploy has created, from its first deploy to its removal.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"

one=(--image "$E2E_IMAGE" --storage-size 1Gi --replicas 1 --yes)

in_missing_namespace() { # SUFFIX COMMAND…
	local namespace=$namespace-$1
	namespaces+=("$namespace")
	"${@:2}"
}

objects() {
	local address
	check 'deploy: the hint creates the namespace' in_missing_namespace a hint_unblocks 'create namespace' deploy "${one[@]}" --dry-run=server
	check '--preflight: the hint creates the namespace' in_missing_namespace b hint_unblocks 'create namespace' deploy "${one[@]}" --preflight

	given deploy_ours --replicas 1
	given write_key
	given kube delete service consul
	check 'CON601: the Service is created again' finding_cures CON601 'consul deploy'

	given kube annotate statefulset consul --overwrite 'kubectl-consul/values={'
	check 'the hint deletes damaged values' hint_unblocks annotate deploy --yes

	namespaces+=("$namespace-c")
	echo "clients: {apps: [{name: web, namespace: $namespace-c}]}" >"$scratch/values.yaml"
	check "clients: the hint creates an application's namespace" hint_unblocks 'create namespace' deploy --values "$scratch/values.yaml" --yes

	address=$(kube create service clusterip spare --tcp 80 -o 'jsonpath={.spec.clusterIP}')
	given kube delete service spare
	echo "service: {clusterIP: $address}" >"$scratch/values.yaml"
	check 'the hint allows another clusterIP' hint_unblocks 'delete service' deploy --values "$scratch/values.yaml" --yes

	given kube delete statefulset consul --cascade=orphan
	check 'the hint creates the StatefulSet again' hint_unblocks 'consul deploy' health

	given scale_to_zero
	check 'scale advises starting stopped servers' \
		eval 'hints "scale .* --replicas=N" scale 3 && fill_in N=1 && test "$(advice_target)" = statefulset.apps/consul'
	check 'CON552: the servers start again' eval 'page_cures CON552 scale N=1 && has_key'
}

scale_to_zero() { kube scale statefulset consul --replicas 0 && eventually has_no pod/consul-0; }

# -------------------------------------------------------------------------------------------------- settings

# A probe can occupy one of the allowed connections for a moment. Refused clients therefore retry, and take each one that is freed.
fill_connections() {
	# shellcheck disable=SC2016 # the pod's shell expands it
	in_pod consul-0 sh -c 'for i in $(seq 25); do
		while :; do wget -qO- "http://127.0.0.1:8500/v1/kv/none?index=999999&wait=10m"; sleep 2; done >/dev/null 2>&1 &
	done'
}

settings() {
	given deploy_ours --replicas 1 --no-tls --set-config 'limits { http_max_conns_per_client = 20 }'
	given write_key
	given fill_connections
	check 'CON212: the higher limit admits the same connections' \
		eval 'finding_cures CON212 --set-config && hold_connections && eventually is_healthy_without CON212'

	ours deploy --yes --skip-preflight --image "localhost/consul:${E2E_IMAGE##*:}"
	check 'CON104: the image is rolled back' finding_cures CON104 'upgrade --rollback'
}

upgrade_by_page() { follow_page CON112 'upgrade IMAGE' "IMAGE=$E2E_IMAGE" && eventually is_healthy_without CON112 && has_key; }

downgrade() {
	local old
	old=$(tests/lab/lab consul old)
	given deploy_ours --replicas 1 --no-tls
	given write_key
	given kube exec -i consul-0 -- consul config write - <<<'Kind = "mesh"' # The old version does not know this kind.
	ours deploy --yes --force --skip-preflight --no-undo --image "$old"
	check 'CON112: the downgrade is rolled back' eval 'finding_cures CON112 --rollback && has_key'
	ours deploy --yes --force --skip-preflight --no-undo --image "$old"
	given eventually reports CON112 ''
	# After each start, the old version responds until it reads the entry. A busy machine can miss that moment.
	until_true 120 consul_in consul-0 members || echo '#   the old version was not seen responding'
	check 'CON112: upgrade returns to the newer image' upgrade_by_page
}

# ------------------------------------------------------------------------------------------------------ data

follow_repair() { # CODE
	eventually reports "$1" 'consul recover' && ours recover && show_last && advice=$(sed -n '/^# consul-0/,$p' <<<"$out") && follow
}

runs_empty() { (reports CON124 '') && exactly 1; }
restores_key() { eventually runs_empty && fails_with 'No key' consul_in consul-0 kv get kept && follow && has_key && eventually succeeds health; }

registers_service() { consul_in consul-0 services register -name web && eventually eval 'consul_in consul-0 catalog services | grep -x web'; }

node_id() {
	given deploy_ours --replicas 1 --no-tls
	given write_key
	given in_pod consul-0 sh -c ': >/consul/data/node-id'
	given interrupt consul-0
	check 'CON107: the commands of recover delete an empty node-id file' follow_repair CON107
	check 'CON401: recover brings back the only server, which has a new ID' eval \
		'eventually reports CON401 "consul recover" && succeeds recover --yes && has_key'
	check 'the server can update the catalog again' registers_service
}

data() {
	local restore
	given deploy_ours --replicas 1 --no-tls
	given write_key
	given succeeds snapshot save "$scratch/FILE"
	given damage consul-0 peers.json
	check 'CON122: the commands of recover delete the file' eval 'follow_repair CON122 && eventually is_healthy_without CON122 && has_key'

	given damage consul-0 raft.db
	given eventually hints 'consul snapshot restore' recover
	restore=$advice
	check 'CON120: the commands of recover start the server without data' eval 'follow_repair CON120 && eventually runs_empty'
	advice=$restore
	check 'CON120: the snapshot brings the data back' restores_key

	given kube delete pvc data-consul-0 --wait=false
	given eventually reports CON116 ''
	given scale_to_zero
	given eventually has_no pvc/data-consul-0
	check 'recover: the hint starts stopped servers' eval 'hints scale recover && fill_in N=1 && follow && eventually runs_empty'
	check 'CON116: the snapshot brings the data back' eval 'page_advises CON116 restore && restores_key'
}

# --------------------------------------------------------------------------------------------------- removal

removal() {
	given deploy_ours --replicas 1 --name other
	check 'the hint uninstalls a cluster with another name' eval 'follow_hint "consul uninstall" uninstall && has_no statefulsets'
	check 'the hint allows another datacenter' hint_unblocks 'consul uninstall' deploy "${one[@]}" --name other --datacenter north

	given patch_retention
	given kube create role all --verb '*' --resource '*.*'
	given kube create rolebinding all --role all --user tenant
	given deny_updates_by_tenant
	check "the administrator's patch lets uninstall keep the PVC" \
		eval 'hint_unblocks "patch statefulset" uninstall --name other --yes --as tenant && kube get pvc data-other-0'

	given put_secret other-tls tls.key damaged
	check 'the hint deletes unusable certificates' hint_unblocks 'delete secret' deploy --name other --yes

	given succeeds uninstall --name other --yes
	given kube delete secret other-gossip
	check 'the hint deletes data whose key is lost' hint_unblocks 'delete persistentvolumeclaim' \
		deploy "${one[@]}" --name other --datacenter north

	given succeeds uninstall --name other --yes
	given kube delete configmap other-record
	check 'the hint deletes data whose settings are unknown' hint_unblocks 'consul uninstall' deploy --name other --datacenter north --dry-run=server --skip-preflight
}

deny_updates_by_tenant() {
	add_policy Validating <<<"  validations: [{expression: 'request.userInfo.username != \"tenant\"'}]" &&
		kubectl patch validatingadmissionpolicy "$namespace" --type merge -p 'spec: {matchConstraints: {resourceRules:
  [{apiGroups: [apps], apiVersions: [v1], operations: [UPDATE], resources: [statefulsets]}]}}' &&
		eventually fails_with denied kube annotate statefulset other trial=1 --as tenant --dry-run=server
}

patch_retention() { kube patch statefulset other -p 'spec: {persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}}'; }

[ $# -gt 0 ] || set -- objects settings+downgrade+data node_id removal
run_parts "$@"
