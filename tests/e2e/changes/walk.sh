#!/usr/bin/env bash
# The lived-in cluster: nothing in it is a default, and commands follow each other at random; some are interrupted and run
# again. After each one, what is true counts, not what was printed: Consul and Kubernetes themselves are asked.
# It has two applications: "near" uses a client agent, "direct" the servers. They must still work, unless a plan has named the loss.
#
#   walk.sh                    three fixed steps and four random steps; their seed is printed
#   SEED=7 [STEPS=4] walk.sh   the walk of this seed; the PVC retention policy is Retain for odd seeds, and Delete otherwise
#   WALK='scale! ca' walk.sh   these steps; "!" interrupts one
#   NO_SIDECAR=1 walk.sh       for a program that cannot work beside one, such as release d628472
#
# A command joins the walk with a function step_NAME and its name in $steps.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/applications/lib.sh
source "$(dirname "$0")/../support/applications/lib.sh"
the_rest_is_long 'commands in a random order'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's pods are reached by their addresses"; exit 0; }

cluster=registry datacenter=north domain=corp.example

# ----------------------------------------------------------------------------------------------------- steps
# Each changes what is wanted, and runs its commands. $step is its number.

steps=(deploy settings values edit upgrade rollback scale restart certs ca gossip tokens failover reap recover restore schedule
	names paused_ca local client app token prometheus dns agents
	uninstall orphan delete replace storage raced_scale)

# What is wanted. The pod template depends on the first three; $earlier has them as in the template before.
image=$E2E_IMAGE rack=0 edit='' earlier='' team=0 balancer=0 size=3 mebibytes=300
app='' prometheus='' dns=false # the Secrets of clients, and whether DNS may answer

new_template() { earlier="$image $rack $edit"; }
# With a higher raft_multiplier a busy machine has fewer elections.
settings() {
	echo "node_meta { rack = \"r$rack\" } performance { raft_multiplier = 4 }" >"$scratch/settings.hcl"
	echo "$scratch/settings.hcl"
}
values() {
	echo "{resources: {requests: {cpu: 120m, memory: 96Mi}}, podLabels: {tier: gold}, labels: {team: t$team},
		service: {type: NodePort}, certificateNames: [lb$balancer.example.com, 203.0.113.7]}" >"$scratch/values.yaml"
	echo "$scratch/values.yaml"
}
set_variable() { new_template && edit=$step && kube set env "statefulset/$cluster" -c consul "EDIT=$edit"; }

step_deploy() { no_restart run deploy; }
step_settings() { new_template && rack=$step && run deploy --set-config "$(settings)"; }
step_values() { team=$step && no_restart run deploy --values "$(values)"; }
step_edit() { set_variable && kube rollout status "statefulset/$cluster" --timeout 15m; }
step_scale() {
	size=$((8 - size))
	# The claims that are left have the old key: scale must refuse them.
	if [ "$size" = 5 ] && kube get pvc -o json | jq -e 'any(.items[]; .metadata.annotations["kubectl-consul/old-gossip-key"])'; then
		ours scale 5 --yes
		[ "$code" = 4 ] && run scale 5 --yes --delete-claims
		return
	fi
	run scale "$size" --yes
}
step_restart() { random "$size" && run restart "$cluster-$random" --yes; }
step_replace() { random "$size" && run replace "$cluster-$random" --yes; }
step_storage() { mebibytes=$((mebibytes + 10)) && run deploy --storage-size "${mebibytes}Mi" --yes; }
step_certs() { no_restart run rotate certs; }
step_ca() { no_restart run rotate ca --pause=false; }
step_names() {
	names=${names/lb$balancer.example/lb$step.example} balancer=$step
	no_restart run deploy --values "$(values)" --yes
}
step_paused_ca() { no_restart run rotate ca --pause && no_restart run deploy && has_authorities 2 && step_ca; }
# Not interrupted: the exit code would be the program's.
step_local() {
	# shellcheck disable=SC2016 # the program's variables
	"$KUBECTL_CONSUL" exec "${target[@]}" --local -- sh -c 'echo "X-Consul-Token: $CONSUL_HTTP_TOKEN" |
		curl -fsS --noproxy "*" -H @- "$CONSUL_HTTP_ADDR/v1/kv/steps/0?raw"' | grep -x 0
}
step_gossip() { no_restart run rotate gossip-key; }
# The walk's own requests need the new management token, and the applications restart during the pause.
step_tokens() {
	local name
	no_restart run rotate tokens --pause || return
	echo "X-Consul-Token: $(secret_of "$cluster-acl-bootstrap" token)" >"$scratch/header"
	for name in "${apps[@]}"; do follow_plans "$name" || return; done
	: >"$scratch/said"
	interrupts='' no_restart run rotate tokens
}
step_failover() { run failover --leader --yes; }
step_reap() { no_restart run reap --yes; }
step_schedule() { no_restart run snapshot schedule --keep "$step" --storage-size 200Mi; }
step_client() { no_restart run client agent; }
step_app() { app=$cluster-app-web && no_restart run client app web --to-namespace "$users"; }
step_token() { no_restart run client token reader --read-prefix steps/; }
step_prometheus() { prometheus=$namespace-$cluster-prometheus && no_restart run client prometheus --to-namespace "$users"; }
step_dns() {
	if $dns; then dns=false && run client dns --remove; else dns=true && run client dns; fi
}
step_agents() { agents_start 2>>"$scratch/said" && kube rollout restart "daemonset/$cluster-agent" && agents_rolled_out; }
step_orphan() { kube delete statefulset "$cluster" --cascade=orphan && no_restart run deploy; }
step_restore() { run snapshot save "$scratch/$step.snap" --overwrite && run snapshot restore "$scratch/$step.snap" --yes; }

# The same image by its other name.
step_upgrade() {
	new_template
	if [ "$image" = "$E2E_IMAGE" ]; then image=${E2E_IMAGE#docker.io/}; else image=$E2E_IMAGE; fi
	run upgrade "$image"
}

# Not interrupted: once all servers are replaced, the same command goes forward again.
step_rollback() {
	local wanted
	[ -n "$earlier" ] || step_settings || return
	wanted=$earlier
	new_template
	read -r image rack edit <<<"$wanted"
	interrupts='' run upgrade --rollback --yes
}

# With an edit that no deploy has seen.
step_uninstall() { set_variable && earlier='' && run uninstall --yes && run deploy; }

# Without a word to the plugin. The deploy before it has seen all edits.
step_delete() {
	earlier=''
	if [ "$retention" = Retain ]; then
		interrupts='' run deploy && kube delete statefulset "$cluster" --cascade=foreground || return
	else
		kube delete statefulset "$cluster" --cascade=orphan && kube delete pods -l "$servers" || return
	fi
	run deploy
}

# All servers but the first two of five, or the first of three, are lost with their data.
step_recover() {
	local lost
	mapfile -t lost < <(seq -f "$cluster-%g" $((size / 2)) $((size - 1)))
	until_true 300 has_steps "$(address "$cluster-0")" stale || return
	kube delete pvc "${lost[@]/#/data-}" --wait=false && kube delete pod "${lost[@]}" --grace-period=0 --force || return
	slowly 600 points_to_recover && run recover --yes
}
points_to_recover() { ours health; [ "$code" = 2 ] && [[ $out == *'kubectl consul recover'* ]]; }

# While scale waits at its question, another user scales to the same number.
step_raced_scale() {
	interrupts='' answered step_scale scale "$((8 - size))" "${target[@]}" --timeout 30m || return
	remember
	has_succeeded || { echo "exit code $code: scale" && show_last && return 1; }
}

# --------------------------------------------------------------------------------------------- running a step

servers=app.kubernetes.io/component=server,app.kubernetes.io/instance=$cluster

target() { target=(--kubeconfig "$scratch/kubeconfig" --context lived-in -n "$namespace" --name "$cluster"); }
remember() { printf '%s\n' "$out" "$err" >>"$scratch/said"; }
ours() { plugin "$@" "${target[@]}" && remember; }

# until_true, for questions that cost much.
slowly() {
	local end=$((SECONDS + $1))
	until "${@:2}" >"$scratch/slowly" 2>&1; do
		[ "$SECONDS" -lt "$end" ] || { cat "$scratch/slowly"; return 1; }
		sleep 3
	done
}

# random BOUND: sets $random. The shell's own numbers differ between its versions.
random() { state=$(((state * 1103515245 + 12345) % 2147483648)) && random=$((state / 65536 % $1)); }

# The command gets Ctrl-C after up to eight seconds, unless it has ended by then.
interrupted() {
	random 80
	code=0
	timeout --foreground --preserve-status -s INT "$((random / 10)).$((random % 10))5" \
		env --default-signal=INT "$KUBECTL_CONSUL" "$@" "${target[@]}" --timeout 15m >"$scratch/out" 2>&1 || code=$?
	out=$(<"$scratch/out") err=''
	remember
	echo "exit code $code with Ctrl-C: $*"
	[ "$code" = 130 ]
}

# DEGRADED (3) may pass. A refusal (4) is right during an election, which a busy machine may have at any time: once.
run() {
	local again=''
	if [ -z "$interrupts" ] || { interrupted "$@" && again=1; }; then ours "$@" --timeout 15m; fi
	if [ "$code" = 4 ]; then
		echo "refused, and run again: $*: $err" | tee -a "$scratch/notes"
		ours health --wait --timeout 10m
		ours "$@" --timeout 15m
	fi
	! has_succeeded || return 0
	[[ $again && $1 = uninstall && $err == *'nothing to delete: found no objects that `deploy` created for cluster'* ]] && return
	# The servers that an interrupted run has restarted finish the recovery by themselves.
	[[ $again && $1 = recover && $err == *'there is nothing to recover'* ]] && return
	echo "exit code $code: $*"
	show_last
	return 1
}

pod_ids() { kube get pods -l "$servers" -o jsonpath='{.items[*].metadata.uid}'; }
no_restart() {
	local before
	before=$(pod_ids) || return
	"$@" || return
	[ "$(pod_ids)" = "$before" ] || { echo 'servers were replaced' && show_last && return 1; }
}

# ------------------------------------------------------------------------------------------------ what is true

address() { kube get pod "$1" -o jsonpath='{.status.podIP}'; }

# As a client outside would: it checks the certificate, for a name in the cluster's own domain.
anonymous() { # ADDRESS PATH [OPTION…]
	local host=$cluster-client.$namespace.svc.$domain
	curl -sS -m 120 --cacert "$scratch/ca.crt" --resolve "$host:8501:$1" "https://$host:8501/v1/$2" "${@:3}"
}
api() { anonymous "$@" -f -H @"$scratch/header"; }

bulk_sum() { api "$1" 'kv/bulk/?recurse' | grep -o '"Value":"[^"]*"' | cksum; }
has_steps() { [ "$(api "$1" "kv/steps/?keys&${2:-consistent}" | jq length)" = "$step" ]; }
write_step() { api "$first" "kv/steps/$step" -X PUT -d "$step"; }

server_facts() { # ADDRESS
	api "$1" agent/self | jq -r '.DebugConfig as $c | "\(.Config.Datacenter) \(.Config.Version) mesh \($c.ConnectEnabled)" +
		" rack \(.Meta.rack) election \($c.ConsulRaftElectionTimeout) gossip \(.Stats.serf_lan.encrypted)"'
	anonymous "$1" kv/steps/0 -o /dev/null -w 'read %{http_code}, '
	anonymous "$1" kv/open -X PUT -o /dev/null -w 'write %{http_code}, '
	curl -s -m 10 -o /dev/null -w 'plain %{http_code}\n' "http://$1:8500/v1/status/leader"
}

certificate_names() { # ADDRESS
	openssl s_client -connect "$1:8501" </dev/null 2>/dev/null | openssl x509 -noout -ext subjectAltName |
		sed 1d | tr , '\n' | sort | xargs
}

facts() {
	local ip
	jq -r '.items[] | select(.kind == "Pod") | (.spec.containers[] | select(.name == "consul")) as $c |
		"\($c.image) \($c.resources.requests.memory) \(.metadata.labels.tier)" +
		" edit \([$c.env[] | select(.name == "EDIT").value] | join("")), \([.spec.containers[].name] | join(" "))"' \
		"$scratch/objects"
	jq -r '.items[] | select(.kind == "StatefulSet") | "\(.spec.replicas) servers, \(.metadata.labels.team)," +
		" \(.spec.volumeClaimTemplates[0].spec.resources.requests.storage)," +
		" \(.spec.persistentVolumeClaimRetentionPolicy.whenDeleted), \(.spec.updateStrategy.type)"' "$scratch/objects"
	kube get pvc "data-$cluster-0" -o jsonpath='{.status.capacity.storage}{"\n"}'
	jq -r '.items[] | select(.kind == "Service") | "\(.spec.type) \(.metadata.labels.team)"' "$scratch/objects"
	for ip in $addresses; do server_facts "$ip"; certificate_names "$ip"; done
}

wanted_facts() {
	local i
	for ((i = 0; i < size; i++)); do echo "$image 96Mi gold edit $edit, $containers"; done
	echo "$size servers, t$team, ${mebibytes}Mi, $retention, RollingUpdate"
	printf '%s\n' "${mebibytes}Mi" "ClusterIP t$team" "NodePort t$team"
	for ((i = 0; i < size; i++)); do
		echo "$datacenter ${E2E_IMAGE##*:} mesh true rack r$rack election 4s gossip true"
		printf '%s\n' 'read 403, write 403, plain 000' "$names"
	done
}

look() {
	kube get pods,statefulsets,services -l "$servers" -o json >"$scratch/objects"
	addresses=$(jq -r '.items[] | select(.kind == "Pod") | .status.podIP' "$scratch/objects")
	first=${addresses%%$'\n'*}
	published >"$scratch/ca.crt"
}
published() { kube get configmap "$cluster-ca" -o 'jsonpath={.data.ca\.crt}'; }
has_authorities() { [ "$(published | grep -c BEGIN)" = "$1" ]; }
is_as_wanted() { look && has_authorities 1 && diff <(wanted_facts) <(facts 2>&1); }
has_keys() { has_steps "$first" && [ "$(bulk_sum "$first")" = "$bulk" ]; }

# as_client SECRET TOKEN_KEY PATH: with only the authority and the token of that Secret.
as_client() {
	local host=$cluster-client.$namespace.svc
	curl -fsS -m 120 --resolve "$host:8501:$first" --cacert <(namespace=$users secret_of "$1" 'ca\.crt') \
		-H @<(echo "X-Consul-Token: $(namespace=$users secret_of "$1" "$2")") "https://$host:8501/v1/$3"
}
serves_clients() {
	[ -z "$app" ] || as_client "$app" CONSUL_HTTP_TOKEN acl/token/self | jq -e '.ServiceIdentities[0].ServiceName == "web"' || return
	[ -z "$prometheus" ] || as_client "$prometheus" token 'agent/metrics?format=prometheus' | grep -c '^consul_autopilot_healthy' || return
	anonymous "$first" catalog/service/consul | jq -e "(length > 0) == $dns"
}

health_agrees() {
	local raft
	raft=$(api "$first" operator/raft/configuration |
		jq -r '"HEALTHY \(.Servers[] | select(.Leader).Node) \([.Servers[] | select(.Voter)] | length)/\(.Servers | length)"')
	ours health -o json
	diff <(echo "$raft") <(jq -r '"\(.verdict) \(.leader) \(.quorum.liveVoters)/\(.quorum.voters)"' <<<"$out") &&
		[[ $raft == *" $size/$size" ]] && [ "$(api "$first" agent/members | jq 'map(select(.Status == 1 and .Tags.role == "consul")) | length')" = "$size" ] ||
		{ echo "raft: $raft" && jq -c '.findings[]' <<<"$out" && return 1; }
}

# An old leave message can arrive after a command has seen a healthy cluster (see advised_rejoin). If that is the only
# problem, the walk follows the advice as a step of its own, and says so.
has_only_stale_leave() {
	advised_rejoin && jq -e 'all(.findings[] | select(.severity == "degraded" or .severity == "critical"); .code == "CON302")' <<<"$out"
}
agrees_or_advises() { health_agrees || has_only_stale_leave; }
rejoin() { interrupts='' no_restart run scale "$size" --yes; }

apps=()
declare -A lost_locks
was_said() { tr -s ' \r\n' ' ' <"$scratch/said" | grep -oE "$1"; }
works() { app_works "$1" mesh "$($dns && echo dns)"; }

# Each loss that was named for it takes a restart of the application.
follow_plans() {
	local is_lost='(; these registrations will be lost|: these registrations cannot be copied, so they are lost)'
	was_said "has the services? [^:]*$1[^:]*$is_lost|rollout restart( deployment/[a-z]+)* deployment/$1" ||
		{ [ "$1" = direct ] && was_said 'sessions that applications registered with [^:]* will not be recovered'; } || return 0
	echo "$1 restarts, as the plan has said" >>"$scratch/notes"
	lost_locks[$1]=0
	app_restart "$1"
}

# In the steps edit and delete, kubectl stops the servers, without a plan.
may_lose_lock() {
	[[ $next == delete* || $1$next == directedit* ]] || was_said "sessions? \([^)]*\"$1\"|lose their locks|locks that are newer" ||
		{ [ "$1" = near ] && was_said 'A rollout still ends their sessions'; }
}

# During an outage, `consul lock` stops renewing its session, which has a TTL of 15 s. The session then expires only after
# the servers are back. When a newer session with a longer TTL has expired, all such sessions have expired too.
outlast_abandoned_sessions() {
	local id
	id=$(api "$first" session/create -X PUT -d '{"Name": "marker", "TTL": "16s"}' | jq -er .ID) || return
	until_true 300 has_expired "$id"
}
has_expired() { [ "$(api "$first" "session/info/$1" | jq length)" = 0 ]; }
holds_lock() { [ -n "$(api "$first" "kv/$1/leader/.lock" | jq -r '.[0].Session // empty')" ]; }

keeps_lock() {
	local before=${lost_locks[$1]:-0}
	# A delayed loss belongs to this step, not to the next one.
	if may_lose_lock "$1" && [ "$(app_lost_locks "$1")" = "$before" ]; then
		echo "$1: lock kept so far; letting abandoned sessions expire" >>"$scratch/notes"
		slowly 300 outlast_abandoned_sessions && slowly 300 holds_lock "$1" || return
	fi
	lost_locks[$1]=$(app_lost_locks "$1")
	[ "${lost_locks[$1]}" != "$before" ] || return 0
	echo "$1: $(app_log "$1" | grep '^lock lost' | tail -n 1 | cut -c 1-200)" >>"$scratch/notes"
	may_lose_lock "$1" || { grep -E '^note' "$scratch/said" && return 1; }
}

apps_are_served() { # LABEL
	local name
	for name in "${apps[@]}"; do
		check "$1: $name works, or its loss was named" eval "follow_plans $name && slowly 300 works $name"
		check "$1: $name has kept its lock, or that loss was named" keeps_lock "$name"
	done
	tell_notes
}

start_apps() {
	apps=(direct near) dns=true
	run client dns && app_start direct mesh && agents_start && app_start near mesh && slowly 300 works direct && slowly 300 works near
}

all_is_true() { # LABEL
	check "$1: every setting and certificate name is kept, and a token is needed" slowly 120 is_as_wanted
	[ "$failures" -eq 0 ] || return
	check "$1: health agrees with Consul, or reports only a stale leave message" slowly 600 agrees_or_advises
	if [ "$failures" -eq 0 ] && [ "$code" != 0 ]; then
		echo "ran scale $size, as CON302 recommended" >>"$scratch/notes"
		rejoin || not_ok "$1: the scale that CON302 recommends succeeds"
		check "$1: health agrees with Consul after the advice of CON302" slowly 600 health_agrees
	fi
	check "$1: all keys are there" slowly 120 has_keys
	check "$1: clients have what they were given" slowly 120 serves_clients
	apps_are_served "$1"
}

# ---------------------------------------------------------------------------------------------- the cluster

# The current context is of a user without rights.
write_kubeconfig() {
	kubectl config view --raw --minify -o json | jq '.users += [.users[0] | .name = "nobody" | .user.as = "nobody"] |
		.contexts += [.contexts[0] | .name = "lived-in"] | .contexts[0].context.user = "nobody"' >"$scratch/kubeconfig"
}

# A first container in the servers' pods.
inject_sidecar() {
	add_policy Mutating <<END || return
  reinvocationPolicy: Never
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: >-
        [JSONPatch{op: "add", path: "/spec/containers/0", value: Object.spec.containers{name: "agent",
          image: "$E2E_IMAGE", command: ["dumb-init", "sleep", "100000"]}}]
END
	slowly 300 is_injected
}
is_injected() { [[ $(kube run trial --image "$E2E_IMAGE" --dry-run=server -o yaml) == *dumb-init* ]]; }

# 10 keys of 500 kB.
write_keys() {
	local i
	for ((i = 0; i < 10; i++)); do
		head -c 500000 /dev/urandom >"$scratch/value"
		slowly 300 api "$first" "kv/bulk/$i" -X PUT --data-binary @"$scratch/value" || return
		printf '"Value":"%s"\n' "$(base64 -w 0 "$scratch/value")" >"$scratch/bulk.$i"
	done
	bulk=$(cd "$scratch" && LC_ALL=C && cat bulk.* | cksum)
}

move_in() {
	new_namespace walk-users
	users=$namespace
	new_namespace walk
	target
	write_kubeconfig
	containers=consul
	if [ -n "${NO_SIDECAR:-}" ]; then
		echo 'skipped: the sidecar' >>"$scratch/notes"
	elif kubectl get mutatingadmissionpolicies >/dev/null 2>&1; then
		containers='agent consul'
		inject_sidecar || return
	else
		echo 'skipped: the sidecar, because this Kubernetes has no MutatingAdmissionPolicy' >>"$scratch/notes"
	fi
	run deploy --image "$image" --datacenter "$datacenter" --cluster-domain "$domain" --acls --mesh --metrics \
		--storage-size 300Mi --set-config "$(settings)" --values "$(values)" || return
	kube patch statefulset "$cluster" -p "{\"spec\":{\"persistentVolumeClaimRetentionPolicy\":{\"whenDeleted\":\"$retention\"}}}"
	# Only an edit of the pod template leaves a trace when kubectl deletes the StatefulSet: deploy has to see this one.
	run deploy || return
	echo "X-Consul-Token: $(secret_of "$cluster-acl-bootstrap" token)" >"$scratch/header"
	look
	names=$(certificate_names "$first")
	[[ $names == *lb0.example.com*203.0.113.7* ]] || return
	write_keys
}

# ------------------------------------------------------------------------------------------------- the walk

[ -n "${WALK:-}${SEED:-}" ] || SEED=$RANDOM
state=$((${SEED:-0} * 7919 + 1))
if ((${SEED:-0} % 2)); then retention=Retain; else retention=Delete; fi
read -ra walk <<<"${WALK:-certs orphan uninstall!}"
while [ -z "${WALK:-}" ] && [ ${#walk[@]} -lt $((3 + ${STEPS:-4})) ]; do
	random ${#steps[@]} && next=${steps[random]}
	random 3 && ((random == 0)) && next+='!'
	walk+=("$next")
done
echo "# ${SEED:+SEED=$SEED: }${walk[*]}"

tell_notes() { [ ! -e "$scratch/notes" ] || { sed 's/^/#   /' "$scratch/notes" && rm "$scratch/notes"; }; }

step=0 interrupts=''
check 'a cluster in which nothing is a default' move_in
tell_notes
check 'applications' start_apps
check 'its printed file would change nothing' round_trip "${target[@]}"
for next in "${walk[@]}"; do
	[ "$failures" -eq 0 ] || exit 1
	check "step $step is written down" slowly 300 write_step
	step=$((step + 1)) interrupts=${next//[^!]/} began=$SECONDS
	: >"$scratch/said"
	check "$step $next" "step_${next%!}"
	grep -s 'with Ctrl-C' "$scratch/check" | sed 's/^/#   /'
	tell_notes
	[ "$failures" -ne 0 ] || all_is_true "$step $next"
	echo "#   $((SECONDS - began)) s"
done
