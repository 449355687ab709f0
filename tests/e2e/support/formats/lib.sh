# shellcheck shell=bash disable=SC2154
# What the tests of released formats share, after lib.sh. A released program creates a cluster, and the current program reads,
# changes and upgrades it. Data, objects and settings must stay, and no server may restart without need.
#
# $form names the case in each check. `remember` stores the state that later checks compare with. $size is the number of
# servers. Formats 1 and 8 are upgraded with three servers. What the other formats add does not depend on that number.
# Formats 1, 5 and 8 return after uninstall. For the others, tests/cli/uninstalled.c tests that return from stored objects.

size=3

# ------------------------------------------------------------------------------------------ released programs

# Builds without optimization into the cache, where all clones find the program by its commit.
build_release() {
	local sources=$scratch/$release
	mkdir -p "$sources" "${released%/*}" && git archive "$release" | tar x -C "$sources" &&
		env -u MAKEFLAGS -u BUILD nice make -s -C "$sources" -j"$(nproc)" VARIANT=debug &&
		cp "$sources/build/debug/kubectl-consul" "$released.$$" && mv "$released.$$" "$released"
}

# Sets $release and $released. Fails if this clone cannot build the commit.
use_release() { # COMMIT
	release=$1
	released=${XDG_CACHE_HOME:-$HOME/.cache}/kubectl-consul/released/$release/kubectl-consul
	[ ! -x "$released" ] || return 0
	git cat-file -e "$release^{commit}" 2>/dev/null || { echo "# skipped: this clone does not have commit $release" && return 1; }
	check "release $release is built from its commit" build_release
	[ -x "$released" ] || exit 1
}

release_deploys() { KUBECTL_CONSUL=$released deploy_plain --replicas "$size" "$@"; }

# The first release has no uninstall.
release_uninstalls() {
	if [ "$release" = 3058987 ]; then
		kube delete statefulset,service,configmap,pdb,serviceaccount -l app.kubernetes.io/managed-by=kubectl-consul \
			--cascade=foreground
	else
		"$released" uninstall -n "$namespace" --yes
	fi
}

# ------------------------------------------------------------------------------------------------- the state

file=$scratch/cluster.yaml

deploy_again() { plugin deploy -n "$namespace" --timeout 9m "$@"; }
job_completes() { kube create job "$1" --from cronjob/consul-snapshot && kube wait --for=condition=complete --timeout=6m "job/$1"; }

# One agent is enough. It runs on the node of consul-0.
apply_agents() { # PROGRAM [OPTION...]
	"$1" client agent -n "$namespace" "${@:2}" | kubectl create --dry-run=client -o json -f - |
		jq --arg node "$(node_of consul-0)" 'select(.kind == "DaemonSet").spec.template.spec.nodeName = $node' | kube apply -f - &&
		kube rollout status daemonset consul-agent --timeout=10m
}
agents() { kube get daemonset consul-agent -o json | jq -S '[.metadata.generation, .spec.template]'; }

is_still() { # FORMER COMMAND...: the command prints what it printed before
	local now
	now=$("${@:2}") && [ -n "$now" ] && diff <(echo "$1") <(echo "$now")
}

# Prints a line for the identity of each object, and for each key of a Secret. The servers' token files get a line for each
# token, because deploy adds the recovery token to them. The one-year certificates are left out, because deploy replaces them.
objects() {
	kube get statefulset,service,serviceaccount,configmap,secret,poddisruptionbudget,pvc,networkpolicy,ingress -o json | jq -er '
		.items[] | "\(.kind)/\(.metadata.name)" as $name | "\($name) \(.metadata.uid)", (
			select(.kind == "Secret") | .data // {} | to_entries[] |
			select("\($name) \(.key)" | test("^Secret/consul-(tls|agent) tls\\.") | not) | "\($name) \(.key) " + (
				if $name == "Secret/consul-acl" and (.key | endswith(".json"))
				then .value | @base64d | fromjson | .acl.tokens | to_entries[] | "\(.key) \(.value)"
				else .value end))'
}
objects_stay() { # New objects and keys are allowed.
	local now
	now=$(objects) && [ -n "$objects" ] && prints_nothing comm -23 <(sort <<<"$objects") <(sort <<<"$now")
}

server_pods() { # identities and restarts
	fetch 'pods?labelSelector=statefulset.kubernetes.io/pod-name' |
		jq -r '.items[] | "\(.metadata.name) \(.metadata.uid) \(.status.containerStatuses[0].restartCount)"'
}
no_restart() { is_still "$servers" server_pods; }
all_replaced() { [ -n "$servers" ] && lacks "$(cut -d ' ' -f 2 <<<"$servers")" server_pods; }

keys='released/1:value-1 released/2:value-2 released/3:value-3'
write_keys() {
	consul_in consul-0 kv import "$(jq -cn '[range(1; 4) | {key: "released/\(.)", value: "value-\(.)" | @base64}]')"
}
has_keys() { [ "$(consul_in "${1:-consul-$((size / 2))}" kv get -recurse released/ | sort | xargs)" = "$keys" ]; } # [POD]

# What the cluster is. $ignored: what a newer release adds to a new pod template.
settings() {
	kube get statefulset/consul service/consul-client -o json | jq -S ".items[] | [.metadata.labels, .spec.type, .spec.replicas,
		.spec.volumeClaimTemplates[0].spec.resources, (.spec.template | del($ignored))]"
}
is_closed() { fails_with 403 in_pod consul-0 consul kv get released/1; }
is_back() { is_still "$settings" settings && until_true 120 has_keys && until_true 120 is_closed; }

remember() {
	ignored=.none
	objects=$(objects) servers=$(server_pods) settings=$(settings)
}

# The same image under another name, if it has one: the pod template changes, but the behavior does not.
upgrade=(--image "${E2E_IMAGE#docker.io/}")
if [ "${upgrade[1]}" = "$E2E_IMAGE" ]; then
	echo '{"log_level": "debug"}' >"$scratch/settings.json"
	upgrade=(--set-config "$scratch/settings.json")
fi

echo '{"log_level": "debug"}' >"$scratch/debug.json"
echo '{resources: {requests: {cpu: 120m, memory: 96Mi}}, labels: {team: a}, service: {type: NodePort}}' >"$scratch/values.yaml"

format_6_values() { # FIRST_HOST_PORT: host ports are exclusive on a node, so each test needs its own
	cat <<END
image: $E2E_IMAGE
storageSize: 1Gi
acls: true
nodeAddresses: true
hostPorts: {rpc: $1, gossip: $(($1 + 1)), wanGossip: $(($1 + 2)), agentGossip: $(($1 + 11))}
ui: {ingress: {host: consul.example.com, className: none, tls: {secretName: missing}}}
END
}

# ------------------------------------------------------------------------------------------------- the steps

release_creates() { # NAME OPTION...: a cluster with keys, in a new namespace
	form="release $release, $1"
	new_namespace "format-$release-$1"
	check "$form: deploys" release_deploys "${@:2}"
	read_token
	check "$form: keys are written" write_keys
}

release_schedules() { check "$form: has a schedule" "$released" snapshot schedule -n "$namespace" --storage-size 100Mi "$@"; }

# Users who sync a render of $file get a rolling update if its pod template changes. The changelog names what differs since
# format 9: the memory request, the join address, the probe, and the settings for leaving and rejoining.
rendered_template() { # PROGRAM
	"$1" deploy -n "$namespace" --values "$file" --secrets=none -o json |
		jq -eS '.items[] | select(.kind == "StatefulSet") | .spec.template |
			.metadata.annotations["kubectl-consul/server"] |= (fromjson | del(.rejoin_after_leave, .performance.leave_drain_time) |
				.retry_join[] |= split(".")[0]) |
			.spec.containers[0] |= (del(.resources.requests.memory, .readinessProbe.exec) | .command |= .[-2:] |
				.env |= map(select(.name != "KUBECTL_CONSUL_NAMESPACE")))'
}
renders_same_template() {
	check "$form: a new render has no other change of the pod template" is_still "$(rendered_template "$released")" rendered_template "$KUBECTL_CONSUL"
}

# The schedule is left out, because a newer release rightly has other scripts for its jobs.
printed_file_has_no_difference() {
	"$KUBECTL_CONSUL" deploy -n "$namespace" --show-values=all |
		awk '/^[^ #]/ { omits = /^snapshotSchedule:/ } !omits' >"$scratch/all.yaml" &&
		"$KUBECTL_CONSUL" diff -n "$namespace" --values "$scratch/all.yaml"
}

end_in() { secret_of "$1" 'tls\.crt' | openssl x509 -noout -enddate; } # SECRET
certificates_end_with_ca() {
	local name
	for name in consul-tls consul-agent; do
		[ -z "$(secret_of $name 'tls\.crt')" ] || is_still "$(end_in consul-ca)" end_in $name || return
	done
}

stays_unchanged() { # [OPTION...] of deploy
	plugin_until 0 health -n "$namespace"
	expect "$form: health" 0 '^HEALTHY' "$size/$size voters"
	deploy_again "$@"
	expect "$form: deploy changes no server" 0 'statefulset.apps/consul unchanged' 'HEALTHY'
	[ -z "$(secret_of consul-ca 'tls\.key')" ] || check "$form: its certificates last as long as the CA" certificates_end_with_ca
	check "$form: its printed file would change nothing" printed_file_has_no_difference
	check "$form: all objects are there, with the same secrets" objects_stay
	check "$form: no server has restarted" no_restart
}

takes_values() { # Adds them to $file.
	printf '%s\n' 'labels: {team: registry}' 'service: {type: NodePort}' >>"$file"
	deploy_again --values "$file" --yes
	expect "$form: takes values" 0 'service/consul-client configured' 'HEALTHY'
	check "$form: no server has restarted for the values" no_restart
}

is_scaled() {
	plugin scale 5 -n "$namespace" --yes --timeout 9m
	expect "$form: scale 3 -> 5" 0
	check "$form: 5 voters" exactly 5
	plugin scale 3 -n "$namespace" --yes --timeout 9m
	expect "$form: scale 5 -> 3" 0
	check "$form: 3 voters" exactly 3
	check "$form: the first three servers did not restart" no_restart
}

is_upgraded() {
	servers=$(server_pods)
	deploy_again "${upgrade[@]}"
	expect "$form: deploy ${upgrade[0]}" 0 'HEALTHY' "$size/$size voters"
	check "$form: all servers are replaced" all_replaced
	check "$form: they have the current probe" grep -q 'knows no leader' <(kube get pod consul-0 -o yaml | tr -s ' \n' ' ')
	check "$form: all servers vote after that" exactly "$size"
	check "$form: the keys are there" until_true 120 has_keys
	check "$form: all objects are there, with the same secrets" objects_stay
}

# The StatefulSet is deleted, but its pods keep running.
is_adopted() {
	kube delete statefulset consul --cascade=orphan >/dev/null
	deploy_again
	expect "$form: deploy adopts its pods" 0 'statefulset.apps/consul created' 'HEALTHY'
	check "$form: no server has restarted" no_restart
	objects=$(grep -v '^StatefulSet/consul ' <<<"$objects")
}

# Formats 1 and 2 have no record, so this deletes the record that the current program has added.
is_adopted_without_record() {
	kube delete configmap consul-record >/dev/null
	is_adopted
	check "$form: settings and keys are there, and a token is needed" is_back
}

# The options are those that only the user knows after the release's uninstall.
comes_back_without_record() { # OPTION...
	is_adopted_without_record
	check "$form: is uninstalled" release_uninstalls
	deploy_again
	expect "$form: deploy does not guess the version" 4 'at least: --image IMAGE$'
	deploy_again --image "$E2E_IMAGE"
	expect "$form: it asks before it may forget a setting" 1 'specify --set-config' 'nothing was changed'
	deploy_again --image "$E2E_IMAGE" --yes "$@"
	expect "$form: with the options it deploys" 0 'HEALTHY'
	# Without a pod or a record, the cluster gets the current scripts, and what format 2 has added to the pod template.
	ignored='(.spec.containers[0] | .readinessProbe.exec.command, .command, .env), .spec.topologySpreadConstraints,
		.metadata.annotations["kubectl-consul/server"], (.spec.volumes[]? | select(.name == "config"))'
	settings=$(jq -S ".[4] |= del($ignored)" <<<"$settings")
	check "$form: settings and keys are there after that, and a token is needed" is_back
	check "$form: the datacenter is the same" grep -q ' north ' <(consul_in consul-0 members)
}

# From format 3 on, the cluster has a record, so deploy needs no option.
comes_back_with_record() {
	is_adopted
	check "$form: is uninstalled" release_uninstalls
	deploy_again
	expect "$form: deploy brings it back" 0 'HEALTHY'
	check "$form: settings and keys are there, and a token is needed" is_back
	servers=$(server_pods)
	deploy_again
	expect "$form: the next deploy succeeds" 0
	check "$form: the next deploy restarts no server" no_restart
}

# --------------------------------------------------------------------------------------- the Roles of a release

create_health_role() { git show "$release:src/manual/access.md" | sed -n '/^    apiVersion: rbac/,/^$/p' | kube create -f - >/dev/null; }

# grant USER VERBS:RESOURCES...: the Role for health as the release's manual prints it, and these rights.
grant() {
	jq -n --arg user "$1" --args '{apiVersion: "rbac.authorization.k8s.io/v1"} as $head |
		def binding($role): $head + {kind: "RoleBinding", metadata: {name: "\($user)-\($role)"},
			roleRef: {kind: "Role", name: $role}, subjects: [{kind: "User", name: $user}]};
		binding("consul-health"), binding($user), $head + {kind: "Role", metadata: {name: $user}, rules: [
			$ARGS.positional[] | split(":") | (.[0] | split(",")) as $verbs | .[1] | split(",")[] |
			capture("^(?<name>[^./]+)[.]?(?<group>[^/]*)(?<part>.*)") | {$verbs, apiGroups: [.group], resources: [.name + .part]}]}' \
		"${@:2}" | kube create -f - >/dev/null
}

may() { # USER ARGUMENT...
	plugin "${@:2:1}" -n "$namespace" --as "$1" "${@:3}"
	expect "the Role of $release: ${*:2}" 0
}
