#!/usr/bin/env bash
# Today's program on clusters that earlier releases made: 3058987 (format 1), d628472 (2), 9fb4f92 (3) and 584a66e (4).
# It judges, deploys again, scales and upgrades them, and brings them back when their StatefulSet is gone. Data, objects and
# settings stay, and no server restarts without need. A release is built from its commit, once for all clones.
#
#   formats.sh [FORM...]   tls (the default); with E2E_LONG=1 also: acls no-tls left-1 left-2 today-3 left-3 roles schedule
#                          today-4 left-4 clients-4 remote-4
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

recorded=tests/cli/fixtures/3058987/no-tls.yaml

build_release() {
	local sources=$scratch/$release
	mkdir -p "$sources" "${released%/*}" && git archive "$release" | tar x -C "$sources" &&
		env -u MAKEFLAGS -u BUILD nice make -s -C "$sources" -j"$(nproc)" VARIANT=debug &&
		cp "$sources/build/debug/kubectl-consul" "$released.$$" && mv "$released.$$" "$released"
}

release_deploys() { KUBECTL_CONSUL=$released deploy_ours "$@"; }

# A shallow clone does not have the commit. What its deploy applied was recorded without TLS.
apply_recorded() {
	sed -e "s/namespace: consul$/namespace: $namespace/; s/consul\.consul\.svc/consul.$namespace.svc/" \
		-e "s#image: .*#image: $E2E_IMAGE#; s/storage: .*/storage: 1Gi/" "$recorded" |
		kubectl apply --server-side --field-manager=kubectl-consul -f - &&
		"$KUBECTL_CONSUL" health -n "$namespace" --wait --timeout 6m
}

objects() { # their identities, and what the Secrets hold
	kubectl -n "$namespace" get statefulset,service,serviceaccount,configmap,secret,poddisruptionbudget,pvc -o \
		jsonpath='{range .items[*]}{.kind}/{.metadata.name} {.metadata.uid}{"\n"}{end}'
	kubectl -n "$namespace" get secrets -o jsonpath='{range .items[*]}{.metadata.name} {.data}{"\n"}{end}'
}
objects_stay() { ! diff <(echo "$objects") <(objects) | grep '^<'; }

first_three() { # identities and restarts
	kubectl -n "$namespace" get pods consul-0 consul-1 consul-2 -o \
		jsonpath='{range .items[*]}{.metadata.name} {.metadata.uid} {.status.containerStatuses[0].restartCount}{"\n"}{end}'
}
no_restart() { diff <(echo "$servers") <(first_three); }
all_replaced() { [ "$(comm -12 <(echo "$servers") <(first_three) | wc -l)" = 0 ]; }

keys='released/1:value-1 released/2:value-2 released/3:value-3'
write_keys() {
	local i
	for i in 1 2 3; do consul_in consul-0 kv put "released/$i" "value-$i" || return; done
}
has_keys() { [ "$(consul_in "${1:-consul-1}" kv get -recurse released/ | sort | xargs)" = "$keys" ]; } # [POD]

# ------------------------------------------------------------------------------------------ one form of cluster

today() { # [OPTION...]: a cluster that the release deployed with them, and today's program on it
	local form="release $release ${*:-with TLS}"
	new_namespace "format-$release${1:-}"
	if [ ! -x "$released" ]; then
		form='recorded release'
		check "$form: runs" apply_recorded
	else
		check "$form: deploys" release_deploys "$@"
	fi
	read_token
	check "$form: keys are written" write_keys
	objects=$(objects)
	servers=$(first_three)

	plugin_until 0 health -n "$namespace"
	expect "$form: health" 0 '^HEALTHY' '3/3 voters'
	plugin deploy -n "$namespace" --image "$E2E_IMAGE" --storage-size 1Gi --timeout 6m "$@"
	expect "$form: deploy with the same options changes no server" 0 'statefulset.apps/consul unchanged' 'HEALTHY'
	check "$form: its printed file would change nothing" round_trip -n "$namespace"
	plugin deploy -n "$namespace" --timeout 6m --values - <<<'{labels: {team: registry}, service: {type: NodePort}}'
	expect "$form: takes values" 0 'service/consul-client configured' 'HEALTHY'
	plugin scale 5 -n "$namespace" --yes --timeout 6m
	expect "$form: scale 3 -> 5" 0
	check "$form: 5 voters" exactly 5
	plugin scale 3 -n "$namespace" --yes --timeout 6m
	expect "$form: scale 5 -> 3" 0
	check "$form: 3 voters" exactly 3
	check "$form: the first three servers did not restart" no_restart

	plugin deploy -n "$namespace" --timeout 9m "${upgrade[@]}"
	expect "$form: deploy ${upgrade[0]}" 0 'HEALTHY' '3/3 voters'
	check "$form: all servers are replaced" all_replaced
	check "$form: they have today's probe" grep -q 'knows no leader' <(kubectl -n "$namespace" get pod consul-0 -o yaml | tr -s ' \n' ' ')
	check "$form: 3 voters after that" exactly 3
	check "$form: the keys are there" until_true 60 has_keys
	check "$form: all objects are there, with the same secrets" objects_stay
}

# ----------------------------------------------------------------------------------- without its StatefulSet

kube() { kubectl -n "$namespace" "$@"; }
deploy_again() { plugin deploy -n "$namespace" --timeout 9m "$@"; }

# What the cluster is. $ignored: what a newer release adds to a new pod template.
settings() {
	kube get statefulset/consul service/consul-client -o json | jq -S ".items[] | [.metadata.labels, .spec.type, .spec.replicas,
		.spec.volumeClaimTemplates[0].spec.resources, (.spec.template | del($ignored))]"
}
is_the_same() { local now && now=$(settings) && diff <(echo "$settings") <(echo "$now"); }
is_closed() { [[ $(in_pod consul-0 consul kv get released/1 2>&1) == *403* ]]; }
is_back() { is_the_same && until_true 120 has_keys && is_closed; }

# The first release has no uninstall.
release_uninstalls() {
	if [ "$release" = 3058987 ]; then
		kube delete statefulset,service,configmap,pdb,serviceaccount -l app.kubernetes.io/managed-by=kubectl-consul \
			--cascade=foreground
	else
		"$released" uninstall -n "$namespace" --yes
	fi
}

left() { # OPTION...: those that only the user can know after the release's uninstall
	local form="release $release, left"
	echo '{"log_level": "debug"}' >"$scratch/settings.json"
	set -- --set-config "$scratch/settings.json" "$@"
	new_namespace "left-$release"
	check "$form: deploys" release_deploys --acls --datacenter north "$@"
	[ "$release" = 3058987 ] ||
		check "$form: has a schedule" "$released" snapshot schedule -n "$namespace" --storage-size 100Mi
	read_token
	check "$form: keys are written" write_keys
	ignored=.none
	objects=$(objects) servers=$(first_three) settings=$(settings)

	deploy_again
	expect "$form: deploy changes nothing" 0 'statefulset.apps/consul unchanged' 'HEALTHY'
	check "$form: all objects are there, with the same secrets" objects_stay
	[ "$release" = 3058987 ] || check "$form: so is the schedule" kube get cronjob consul-snapshot

	kube delete configmap consul-record >/dev/null
	kube delete statefulset consul --cascade=orphan >/dev/null
	deploy_again
	expect "$form: deploy adopts pods without a record" 0 'statefulset.apps/consul created' 'HEALTHY'
	check "$form: no server has restarted" no_restart
	check "$form: settings and keys are there, and a token is needed" is_back

	check "$form: is uninstalled" release_uninstalls
	deploy_again
	expect "$form: deploy does not guess the version" 4 'at least: --image IMAGE$'
	deploy_again --image "$E2E_IMAGE"
	expect "$form: it asks before it may forget a setting" 1 'give --set-config' 'nothing was changed'
	deploy_again --image "$E2E_IMAGE" --yes "$@"
	expect "$form: with the options it deploys" 0 'HEALTHY'
	# Without a pod or a record, the cluster gets today's probe.
	ignored='.spec.containers[0].readinessProbe.exec.command'
	[ "$release" != 3058987 ] || ignored+=', .spec.topologySpreadConstraints, .metadata.annotations["kubectl-consul/server"],
		(.spec.volumes[]? | select(.name == "config"))'
	settings=$(jq -S ".[4] |= del($ignored)" <<<"$settings")
	check "$form: settings and keys are there after that, and a token is needed" is_back
	check "$form: the datacenter is the same" grep -q ' north ' <(consul_in consul-0 members)
}

# From format 3 on there is a record, so deploy needs no option.
with_record() { # OPTION...
	local form="release $release, with its record"
	new_namespace "left-$release"
	check "$form: deploys" release_deploys --acls --datacenter north --set-config 'log_level = "debug"' "$@"
	check "$form: has a schedule" "$released" snapshot schedule -n "$namespace" --storage-size 100Mi
	read_token
	check "$form: keys are written" write_keys
	ignored=.none
	objects=$(objects) servers=$(first_three) settings=$(settings)

	deploy_again
	expect "$form: deploy changes nothing" 0 'statefulset.apps/consul unchanged' 'HEALTHY'
	check "$form: all objects are there, with the same secrets" objects_stay
	kube delete statefulset consul --cascade=orphan >/dev/null
	deploy_again
	expect "$form: deploy adopts its pods" 0 'statefulset.apps/consul created' 'HEALTHY'
	check "$form: no server has restarted" no_restart

	check "$form: is uninstalled" release_uninstalls
	deploy_again
	expect "$form: deploy brings it back" 0 'It keeps its settings' 'HEALTHY'
	check "$form: settings and keys are there, and a token is needed" is_back
	servers=$(first_three)
	deploy_again
	check "$form: the next deploy restarts no server" no_restart
}

# ------------------------------------------------------------------------------------ the Roles of a release

# grant USER VERBS:RESOURCES...: the Role for health as the release's manual prints it, and these rights.
grant() {
	local user=$1 rule count=0
	kube create rolebinding "$user" --role consul-health --user "$user" >/dev/null
	for rule in "${@:2}"; do
		count=$((count + 1))
		kube create role "$user-$count" --verb "${rule%:*}" --resource "${rule#*:}" >/dev/null
		kube create rolebinding "$user-$count" --role "$user-$count" --user "$user" >/dev/null
	done
}

may() { # USER ARGUMENT...
	plugin "${@:2:1}" -n "$namespace" --as "$1" "${@:3}"
	expect "the Role of $release: ${*:2}" 0
}

# What the release's preflight tells a user without rights to paste.
paste_role() { # OPTION...
	"$released" deploy -n "$namespace" --as deployer --preflight "$@" 2>&1 |
		sed -n '/^ *kubectl apply -f - <</,/^ *EOF$/p' >"$scratch/paste"
	grep -q 'kind: Role$' "$scratch/paste" && bash "$scratch/paste"
}

# Each user has what the table in the release's src/manual/access.md gives to one command.
roles() {
	local leases=get,create,update:leases.coordination.k8s.io exec=get,create:pods/exec
	local scale=("$leases" patch:statefulsets.apps/scale get:configmaps list:events)
	local made=statefulsets.apps,poddisruptionbudgets.policy,services,configmaps,serviceaccounts,secrets,persistentvolumeclaims
	new_namespace roles
	git show "$release:src/manual/access.md" | sed -n '/^    apiVersion: rbac/,/^$/p' | kube create -f - >/dev/null
	grant reader
	grant reaper "$leases"
	grant scaler "${scale[@]}" delete:persistentvolumeclaims
	grant driller "$leases" "$exec"
	grant recoverer "${scale[@]}" "$exec" get:pods/log
	grant restarter "$leases" delete:pods
	grant runner "$exec"
	grant logger get:pods/log
	grant restorer "$leases" "$exec" get:secrets
	grant scheduler get,create,patch,delete:cronjobs.batch,secrets,persistentvolumeclaims get:services
	grant remover "list,delete:$made,cronjobs.batch" "$leases" delete:leases.coordination.k8s.io
	check "release $release prints a Role for deploy" paste_role --acls --image "$E2E_IMAGE"
	may deployer deploy --acls --image "$E2E_IMAGE" --storage-size 1Gi --timeout 9m
	read_token
	check 'keys are written' write_keys

	plugin_until 0 health -n "$namespace" --as reader
	expect "the Role of $release: health" 0 '^HEALTHY' '3/3 voters'
	may reader snapshot save "$scratch/roles.snap"
	may runner exec members
	may logger logs --tail 1
	may reaper reap --yes
	plugin recover -n "$namespace" --as recoverer --yes
	expect "the Role of $release: recover finds the leader" 4 'there is nothing to recover'
	may scheduler snapshot schedule --storage-size 100Mi
	may restorer snapshot restore "$scratch/roles.snap" --yes
	may scaler scale 5 --yes --timeout 9m
	may scaler scale 3 --yes --delete-claims --timeout 9m
	may restarter restart consul-1 --yes --timeout 9m
	may driller failover --yes --timeout 9m
	kube create rolebinding deployer --role reaper-1 --user deployer >/dev/null # the release asks for the Lease by now, too
	may deployer deploy --timeout 9m
	# This user cannot renew the record, and the next one may not list the claims.
	kube label statefulset consul edited=yes >/dev/null
	may remover uninstall --yes
	deploy_again --as deployer
	expect 'deploy does not guess the version of data that it cannot see' 4 'at least: --image IMAGE$'
	may deployer deploy --image "$E2E_IMAGE" --storage-size 1Gi --yes --timeout 9m
	check 'the keys are there, and a token is needed' eval 'until_true 120 has_keys && is_closed'
}

# ---------------------------------------------------------------------------------- the schedule of a release

job_completes() { kube create job "$1" --from cronjob/consul-snapshot && kube wait --for=condition=complete --timeout=6m "job/$1"; }

its_schedule() {
	local form="the schedule of release $release"
	new_namespace schedule
	check "release $release deploys" release_deploys --acls --replicas 1 --yes
	check "$form is made" "$released" snapshot schedule -n "$namespace" --storage-size 100Mi --keep 2
	check "$form runs" job_completes first
	plugin snapshot list -n "$namespace"
	expect "$form: its snapshot is listed" 0 ' claim +no +consul '
	git show "$release:src/manual/access.md" | sed -n '/^    apiVersion: rbac/,/^$/p' | kube create -f - >/dev/null
	grant fetcher get:cronjobs.batch get,create,delete:pods get,create:pods/exec
	may fetcher snapshot fetch "$scratch/old.snap"
	plugin snapshot schedule -n "$namespace"
	expect "$form is renewed" 0 'consul-snapshots unchanged' 'cronjob.batch/consul-snapshot configured'
	read_token
	check "$form: its token may find the leader now" grep 'operator = "read"' <(consul_in consul-0 acl policy read -name kubectl-consul-snapshot)
	check "$form runs after that" job_completes second
	plugin snapshot list -n "$namespace"
	expect "$form: both snapshots are there" 0 ' claim +no +consul ' ' claim +yes +consul '
	check "$form still keeps two" job_completes third
	plugin snapshot list -n "$namespace" -o json
	check "$form: the oldest has gone" jq -e '.items | length == 2 and all(.verified)' <<<"$out"
}

# Without rclone this ends the file, so it is the last form.
its_remote() {
	local form="the remote of release $release" first
	# shellcheck source=tests/e2e/backup/lib.sh
	source tests/e2e/backup/lib.sh
	new_namespace remote
	check "release $release deploys" release_deploys --acls --replicas 1 --yes
	read_token
	check "$form: keys are written" write_keys
	write_secret right
	check "$form is scheduled" "$released" snapshot schedule -n "$namespace" --to "$remote" --remote-secret backup --keep 2 \
		--schedule '0 0 1 1 *' --rclone-image "$rclone_image"
	check "$form gets a snapshot" job_completes first
	first=$(in_bucket | grep -v notes.txt)

	plugin snapshot fetch -n "$namespace" --from "$remote" --remote-secret backup "$scratch/remote.snap"
	check "$form: that file is fetched" cmp "$scratch/remote.snap" <(bucket cat "$remote/$first")
	check "$form: the keys are deleted" consul_in consul-0 kv delete -recurse released/
	plugin snapshot restore -n "$namespace" "$scratch/remote.snap" --yes
	check "$form: its snapshot restores them" until_true 120 has_keys consul-0

	plugin snapshot schedule -n "$namespace"
	expect "$form: the schedule is renewed" 0
	check "$form gets another snapshot" job_completes second
	plugin snapshot list -n "$namespace" -o json
	check "$form: both are verified, and of one series" \
		jq -e '.items | length == 2 and all(.verified) and (map(.series) | unique | length == 1)' <<<"$out"
	check "$form gets a third" job_completes third
	check "$form: the oldest has gone" test -z "$(in_bucket | grep -xF "$first")"
	check "$form: two stay, and the other file" test "$(in_bucket | wc -l)" = 3
}

# ----------------------------------------------------------------------------------- the clients of a release

in_app() { in_pod app consul "$@"; }
start_app() { # FILE: with the part of a pod
	kube run app --image "$E2E_IMAGE" --dry-run=client -o yaml --command -- sleep 7200 |
		kubectl patch --local -f - -o yaml -p "spec:"$'\n'"$(sed 's/^/  /' "$1")" | kube create -f - &&
		kube wait --for=condition=Ready pod/app --timeout=5m
}
clients_work() {
	in_app services register -name web && grep -x web <(in_pod consul-0 consul catalog services) &&
		token=$(secret_of "$namespace-consul-prometheus" token) consul_in consul-0 info &&
		grep 'alive .*client' <(consul_in consul-0 members)
}
is_revoked() { [[ $(in_app acl token read -self 2>&1) == *'ACL not found'* ]]; }

# Each prints to $scratch/KIND.
connect_clients() { # PROGRAM
	"$1" client app web -n "$namespace" >"$scratch/app" && "$1" client prometheus -n "$namespace" >"$scratch/prometheus" &&
		"$1" client dns -n "$namespace" >"$scratch/dns"
}
release_starts_agents() {
	"$released" client agent -n "$namespace" | kubectl apply -f - && kube rollout status daemonset consul-agent --timeout=5m
}

its_clients() {
	local form="the clients of release $release"
	new_namespace its-clients
	check "release $release deploys" release_deploys --acls --metrics
	read_token
	check "$form: agents run" release_starts_agents
	check "$form get their Secrets" connect_clients "$released"
	check "$form: an application runs" start_app "$scratch/app"
	check "$form work" until_true 120 clients_work
	objects=$(objects) servers=$(first_three)

	check "$form are connected again" connect_clients "$KUBECTL_CONSUL"
	check "$form: no server has restarted" no_restart
	deploy_again "${upgrade[@]}"
	expect "$form: deploy ${upgrade[0]}" 0 'HEALTHY'
	check "$form keep their addresses, tokens and CA" objects_stay
	check "$form still work" until_true 120 clients_work
	plugin client app web -n "$namespace" --remove
	expect "$form: the application is removed" 0 'secret/consul-app-web deleted'
	check "$form: its token is revoked" until_true 120 is_revoked
}

# --------------------------------------------------------------------------------------------------- all forms

use_release() { # COMMIT: false if this clone cannot build it
	release=$1
	released=${XDG_CACHE_HOME:-$HOME/.cache}/kubectl-consul/released/$release/kubectl-consul
	[ ! -x "$released" ] || return 0
	git cat-file -e "$release^{commit}" 2>/dev/null || { echo "# skipped: this clone does not have commit $release" && return 1; }
	check "release $release is built from its commit" build_release
	[ -x "$released" ] || exit 1
}

# The same image by another name, where it has one: the pod template changes, the behaviour does not.
upgrade=(--image "${E2E_IMAGE#docker.io/}")
if [ "${upgrade[1]}" = "$E2E_IMAGE" ]; then
	echo '{"log_level": "debug"}' >"$scratch/settings.json"
	upgrade=(--set-config "$scratch/settings.json")
fi

echo '{resources: {requests: {cpu: 120m, memory: 96Mi}}, labels: {team: a}, service: {type: NodePort}}' >"$scratch/values.yaml"

[ $# -gt 0 ] || set -- tls ${E2E_LONG:+acls no-tls left-1 left-2 today-3 left-3 roles schedule today-4 left-4 clients-4 remote-4}
for form; do
	case $form in
	tls) use_release 3058987; today ;;
	acls | no-tls) ! use_release 3058987 || today "--$form" ;;
	left-1) ! use_release 3058987 || left ;;
	left-2) ! use_release d628472 || left --mesh --values "$scratch/values.yaml" ;;
	today-3) ! use_release 9fb4f92 || today --acls ;;
	left-3) ! use_release 9fb4f92 || with_record --mesh --values "$scratch/values.yaml" ;;
	roles) ! use_release d628472 || roles ;;
	schedule) ! use_release 9fb4f92 || its_schedule ;;
	today-4) ! use_release 584a66e || today --acls ;;
	left-4) ! use_release 584a66e || with_record --mesh --metrics --values "$scratch/values.yaml" ;;
	clients-4) ! use_release 584a66e || its_clients ;;
	remote-4) ! use_release 584a66e || its_remote ;;
	*) not_ok "no form is named $form" ;;
	esac
	[ ${#namespaces[@]} -eq 0 ] || kubectl delete namespace "$namespace" --wait=false >/dev/null 2>&1
done
