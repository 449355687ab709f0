#!/usr/bin/env bash
# One file for a cluster. For each key: diff names it, deploy changes the objects that diff has shown, and then nothing differs.
# Independent keys are deployed together.
#   values_file.sh [values|addresses|cluster]
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

file=$scratch/cluster.json
with_file() { plugin "$@" -n "$namespace" --values "$file" --timeout 9m; }
edit() { jq "$1" "$file" >"$file.new" && mv "$file.new" "$file"; }

# One line for each, without bookkeeping. Only the list of stages names the record and bootstrap_expect.
objects() {
	kube get statefulset,service,serviceaccount,configmap,secret,poddisruptionbudget,cronjob,networkpolicy -o json | jq -r '.items[] |
		select(.metadata.name != "consul-record") | "\(.kind | ascii_downcase)/\(.metadata.name) \(
		[.metadata.labels, .metadata.annotations, .spec, .data] | tojson | gsub("bootstrap_expect[^0-9]*[0-9]+"; "") | @base64)"' | sort
}
pods() { kube get pods -l app.kubernetes.io/component=server -o 'jsonpath={.items[0].metadata.uid}'; }

# Edits the file for the next call of change.
prepare() { # KEY JQ
	edit "$2"
	named+=("^  $1[.:]")
	tried+=" $1"
}

change() { # KEY JQ
	local objects pods said shown
	objects=$(objects) && pods=$(pods) || exit 1
	prepare "$1" "$2"
	with_file diff --as reader
	expect "$1: a reader's diff names the keys" 1 "${named[@]}"
	with_file diff
	expect "$1: diff names the keys" 1 "${named[@]}"
	named=()
	said=$out
	check "$1: diff has changed nothing" test "$objects" = "$(objects)"
	with_file deploy --yes
	expect_success "$1: deploy"
	shown=$(sed -nE 's,^\+\+\+ ([a-z]+)[a-z0-9.]*(/.*) after$,\1\2,p; s,^ +writes +(secret/consul-(tls|gossip))(\,.*)?$,\1,p' <<<"$said" |
		grep -v ^persistentvolumeclaim | sort -u)
	check "$1: it has changed what diff said" \
		diff <(grep . <<<"$shown") <(comm -13 <(echo "$objects") <(objects) | cut -d ' ' -f 1)
	if [[ $said == *'no server is restarted'* ]]; then
		check "$1: no server has restarted, as it said" test "$pods" = "$(pods)"
	else
		check "$1: the servers are replaced, as it said" lacks "$pods" pods
	fi
	with_file diff
	expect "$1: then nothing differs" 0
	with_file diff --as reader
	expect "$1: nor for a reader" 0
}

refused() { # KEY JQ PATTERN
	cp "$file" "$file.good"
	edit "$2"
	with_file diff
	expect "$1: diff refuses" 4 "$3"
	with_file deploy --yes
	expect "$1: deploy refuses alike" 4 "$3"
	mv "$file.good" "$file"
	tried+=" $1"
}

add_runtime_class() { # named as the namespace, and deleted with it
	kubectl create -f - >/dev/null <<END
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata:
  name: $namespace
  ownerReferences: [{apiVersion: v1, kind: Namespace, name: $namespace, uid: $(kubectl get namespace "$namespace" -o 'jsonpath={.metadata.uid}')}]
handler: runc
END
}

start() { # NAME JSON
	new_namespace "$1"
	# Not "*": before Kubernetes 1.35, get on that allows exec and port-forward.
	kube create role reader --verb get,list --resource "$(kubectl api-resources --namespaced --verbs list -o name | paste -sd,)" >/dev/null
	kube create rolebinding reader --role=reader --user=reader >/dev/null
	jq ". + {image: \"$E2E_IMAGE\", storageSize: \"300Mi\"}" <<<"$2" >"$file"
	with_file diff
	expect "$1: a cluster that is not there differs" 1 '^\+\+\+ statefulset.apps/consul'
	with_file deploy
	expect_success "$1: the file makes a cluster"
}

values() {
	start file-values '{"replicas": 1, "tls": false}'
	kube create configmap extra --from-literal=A=b >/dev/null
	kube create secret docker-registry pull --docker-server=example.com --docker-username=a --docker-password=b >/dev/null
	prepare labels '.labels = {team: "registry"}'
	prepare annotations '.annotations = {"example.com/owner": "registry"}'
	prepare serviceAccountAnnotations '.serviceAccountAnnotations = {"example.com/role": "consul"}'
	change service '.service = {type: "NodePort"}'
	prepare resources '.resources = {requests: {cpu: "0.05"}}'
	prepare nodeSelector '.nodeSelector = {"kubernetes.io/os": "linux"}'
	prepare tolerations '.tolerations = [{key: "dedicated", operator: "Exists"}]'
	prepare affinity '.affinity = {podAntiAffinity: {}}'
	prepare topologySpreadConstraints '.topologySpreadConstraints = [{maxSkew: 2, topologyKey: "rack", whenUnsatisfiable: "ScheduleAnyway"}]'
	prepare priorityClassName '.priorityClassName = "system-cluster-critical"'
	prepare imagePullSecrets '.imagePullSecrets = [{name: "pull"}]'
	prepare securityContext '.securityContext = {supplementalGroups: [7]}'
	prepare containerSecurityContext '.containerSecurityContext = {readOnlyRootFilesystem: false}'
	prepare env '.env = [{name: "GOGC", value: "90"}]'
	prepare envFrom '.envFrom = [{configMapRef: {name: "extra"}}]'
	prepare volumes '.volumes = [{name: "extra", configMap: {name: "extra"}}]'
	prepare volumeMounts '.volumeMounts = [{name: "extra", mountPath: "/extra"}]'
	prepare podAnnotations '.podAnnotations = {"example.com/scrape": "true"}'
	prepare podLabels '.podLabels = {tier: "data"}'
	change config '.config = {log_level: "debug"}'
	prepare snapshotResources '.snapshotResources = {limits: {memory: "1Gi"}}'
	change networkPolicy '.networkPolicy = {clients: [{podSelector: {}}]}'
	# Without TLS these two are only stored. issuer.sh has their effect.
	change certificateSecret '.certificateSecret = "theirs"'
	change certificateIssuer 'del(.certificateSecret) | .certificateIssuer = {name: "theirs"}'
	change volumes 'del(.volumes, .volumeMounts, .config, .tolerations, .service)'

	kube annotate service consul-client example.com/by=hand >/dev/null
	with_file diff
	expect 'an edit that deploy keeps is listed, and is no difference' 0 'Deploy keeps these current settings' 'example.com/by'
	drop_namespace
}

# diff lists access instead of values and objects, and must ask the servers for it.
declare_client() {
	edit ".clients = {apps: [{name: \"web\", namespace: \"$namespace\", read: [\"web/\"]}]}"
	tried+=' clients'
	with_file diff
	expect 'clients: diff names the access and the Secret' 1 '\+ read access to web/' '\+ secret/consul-app-web'
	with_file deploy --yes
	expect_success 'clients: deploy'
	check 'clients: the Secret exists' kube get secret consul-app-web
	with_file diff
	expect 'clients: then nothing differs' 0
	with_file diff --as reader
	expect 'clients: a reader learns why the access cannot be compared' 2 'cannot compare the access' 'has neither get on pods/portforward'
}

addresses() {
	local port
	start file-addresses '{"replicas": 1, "acls": true}'
	# Kubernetes chooses a free node port.
	port=$(kube create service nodeport free --tcp 80 -o 'jsonpath={.spec.ports[0].nodePort}')
	kube delete service free >/dev/null
	prepare ui ".ui = {nodePort: $port}"
	change hostPorts '.hostPorts = {rpc: 19300, gossip: 19301, wanGossip: 19302}'
	change nodeAddresses '.nodeAddresses = true'
	change hostPorts '.hostPorts.wanGossip = 19303'
	declare_client
	drop_namespace
}

cluster() {
	local first
	start file-cluster '{"replicas": 1, "tls": false, "acls": false}'
	refused datacenter '.datacenter = "north"' 'datacenter'
	refused replicas '.replicas = 2' 'odd number'
	change snapshotSchedule '.snapshotSchedule = {storageSize: "100Mi"}'
	change snapshotSchedule '.snapshotSchedule += {keep: 3, schedule: "0 4 * * *"}'
	add_runtime_class
	change runtimeClassName ".runtimeClassName = \"$namespace\""
	check 'the servers and the jobs have the RuntimeClass' test "$namespace $namespace" = \
		"$(kube get pod/consul-0 cronjob/consul-snapshot -o json | jq -r '[.. | .runtimeClassName? | strings] | join(" ")')"
	prepare runtimeClassName 'del(.runtimeClassName)'
	change image '.image |= ltrimstr("docker.io/")'
	prepare mesh '.mesh = true'
	prepare metrics '.metrics = true'
	change clusterDomain '.clusterDomain = "corp.example"'
	change tls '.tls = true'
	change certificateNames '.certificateNames = ["consul.example.com", "203.0.113.7"]'
	change certificateDays '.certificateDays = 825'
	change acls '.acls = true'
	prepare aclDefaultPolicy '.aclDefaultPolicy = "deny"'
	kube create secret generic license --from-literal=license=none >/dev/null
	change licenseSecret '.licenseSecret = "license"'
	change replicas '.replicas = 3'
	add_expanding_class
	change storageClass ".storageClass = \"$namespace\""
	drive 400Mi &
	change storageSize '.storageSize = "400Mi"'
	wait $!

	edit '.aclDefaultPolicy = "allow"'
	with_file deploy
	expect 'a file that opens the cluster needs an answer' 1 'requests without a token will be allowed to read and write' 'nothing was changed'
	edit '.aclDefaultPolicy = "deny"'

	kube patch cronjob consul-snapshot -p '{"spec": {"schedule": "0 5 * * *", "suspend": true}}' >/dev/null
	with_file diff --as reader
	expect 'edits of the jobs are shown' 1 'snapshotSchedule.schedule: 0 5' 'cronjob.batch/consul-snapshot: spec.suspend true'
	with_file deploy
	expect 'and overwritten only after a question' 1 'cronjob.batch/consul-snapshot: spec.schedule' 'nothing was changed'
	with_file deploy --yes
	check 'then the schedule is that of the file, and the addition stays' test "$(kube get cronjob consul-snapshot \
		-o 'jsonpath={.spec.schedule} {.spec.suspend}')" = "$(jq -r .snapshotSchedule.schedule "$file") true"
	cp "$file" "$file.good"
	edit '.snapshotSchedule.keep = 1'
	with_file deploy
	expect 'a file that keeps fewer snapshots needs an answer' 1 'deletes all snapshots except the newest 1' 'nothing was changed'
	edit '.snapshotSchedule = {remove: true}'
	with_file deploy --dry-run=server
	expect 'a dry run says that the schedule goes' 0 'scheduled snapshots will no longer be saved'
	edit 'del(.snapshotSchedule) | .tls = false'
	with_file diff
	expect 'jobs that are not in the file are updated' 1 'update the snapshot schedule'
	mv "$file.good" "$file"

	check 'the printed file would change nothing' round_trip -n "$namespace"
	first=$(<"$scratch/all.yaml")
	change snapshotSchedule '.snapshotSchedule = {remove: true}'
	check 'the schedule is gone' prints_nothing kube get cronjobs -o name
	# The namespace stays, because it owns the StorageClass.
	kube delete statefulset consul --wait=false >/dev/null
	new_namespace file-equal
	kube create secret generic license --from-literal=license=none >/dev/null
	plugin deploy -n "$namespace" --values "$scratch/all.yaml" --timeout 9m
	check 'in an empty namespace it makes an equal cluster' \
		diff <(echo "$first") <("$KUBECTL_CONSUL" deploy -n "$namespace" --show-values=all)
}

untried() {
	local key keys
	keys=$("$KUBECTL_CONSUL" deploy --values-schema | jq -er '.properties | keys[]') || return
	for key in $keys; do [[ "$tried " == *" $key "* ]] || echo "$key"; done
}

tried='' named=()
the_rest_is_long 'every key of the values file'
for part in "${@:-values}"; do "$part"; done
[ $# -gt 0 ] || { addresses && cluster && check 'every key of the schema was tried' prints_nothing untried; }
