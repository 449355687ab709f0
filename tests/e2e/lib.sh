# shellcheck shell=bash
# What the e2e tests share: namespaces, checks, waiting for a condition with a deadline.
set -uo pipefail
export PAGER=cat

failures=0
namespaces=()
scratch=$(mktemp -d)

ok() { echo "ok $*"; }

not_ok() {
	echo "not ok $*"
	failures=$((failures + 1))
}

# check NAME COMMAND…: the command must succeed.
check() {
	local name=$1
	shift
	if "$@" >"$scratch/check" 2>&1; then
		ok "$name"
	else
		not_ok "$name"
		sed 's/^/#   /' "$scratch/check" | tail -n 40
		return 0
	fi
}

# Checks that something is absent. Unlike a negated command, they fail if the command itself is broken.
prints_nothing() { lacks . "$@"; } # COMMAND…

lacks() { # PATTERN COMMAND…: the command succeeds, and no line of its standard output matches (grep -E)
	local printed
	printed=$("${@:2}") || return
	grep -E -- "$1" <<<"$printed"
	[ $? -eq 1 ]
}

fails_with() { # PATTERN COMMAND…: the command fails, and its output or its errors match (grep -E)
	local printed failed=''
	printed=$("${@:2}" 2>&1) || failed=1
	echo "$printed"
	[ -n "$failed" ] && grep -qE -- "$1" <<<"$printed"
}

# The plugin as a user runs it; stdout, stderr and exit code are kept in $out, $err and $code.
plugin() {
	code=0
	"$KUBECTL_CONSUL" "$@" >"$scratch/out" 2>"$scratch/err" || code=$?
	out=$(<"$scratch/out")
	err=$(<"$scratch/err")
}

# expect NAME CODE PATTERN…: the last plugin's exit code, and patterns (grep -E) that its output must have.
expect() {
	local name=$1 wanted=$2 pattern
	shift 2
	if [ "$code" != "$wanted" ]; then
		not_ok "$name: exit code $code, not $wanted"
		show_last
		return 0
	fi
	for pattern in "$@"; do
		# No pipe: grep -q closes it when it has found the pattern, and with pipefail that is a failure.
		if ! grep -qE -- "$pattern" <<<"$out"$'\n'"$err"; then
			not_ok "$name: no \"$pattern\" in the output"
			show_last
			return 0
		fi
	done
	ok "$name"
}

# The last change has succeeded. The verdict may be DEGRADED only because of recent elections (CON415), which servers really
# hold when the machine is too busy to run them.
has_succeeded() {
	[ "$code" = 0 ] || [[ $code = 3 && $(grep -E '^degraded ' <<<"$out"$'\n'"$err" | awk '{ print $2 }' | sort -u) = CON415 ]]
}

expect_success() { # NAME PATTERN…
	if has_succeeded; then expect "$1" "$code" "${@:2}"; else expect "$1" 0; fi
}

show_last() { printf '%s\n%s\n' "$out" "$err" | sed 's/^/#   /'; }

# until_true SECONDS COMMAND…: again and again until it succeeds. The only place that sleeps: between two tries, five times as
# long as a try took, from 0.2 to 3 s. So asking does not take the processors from the servers.
until_true() { poll 0 "$@"; }

# The same for a state that lasts once it is reached, so a late try cannot miss it. The pause grows with the time already waited.
until_lasting() { poll 60 "$@"; }

poll() { # LONGEST_GROWN_PAUSE_IN_TENTHS SECONDS COMMAND…
	local longest_grown=$1 polling_since=$SECONDS end=$((SECONDS + $2)) tried tenths grown said=$scratch/poll.$BASHPID
	shift 2
	while tried=${EPOCHREALTIME//[!0-9]/} && ! "$@" >"$said" 2>&1; do
		[ "$SECONDS" -lt "$end" ] || { tail -n 20 "$said" | sed 's/^/#   last try: /' >&2 && return 1; }
		tenths=$(((${EPOCHREALTIME//[!0-9]/} - tried) / 20000))
		tenths=$((tenths < 2 ? 2 : tenths > 30 ? 30 : tenths))
		grown=$((2 * (SECONDS - polling_since)))
		grown=$((grown > longest_grown ? longest_grown : grown))
		tenths=$((grown > tenths ? grown : tenths))
		sleep "$((tenths / 10)).$((tenths % 10))"
	done
}

# plugin_until CODE ARGUMENT…: again until it ends with this code. On a busy machine a cluster may take time to get there, and
# leaders may change at any moment.
has_ended_with() { plugin "${@:2}"; [ "$code" = "$1" ]; }
plugin_until() { until_true 300 has_ended_with "$@" || true; }

# Gossip occasionally applies an old leave message to a server that was replaced or frozen, and lists it as leaving for minutes.
# Prints the number of servers for `scale`, if the last `health -o json` recommends that command for this reason.
advised_rejoin() {
	jq -ren 'first(input.findings[] | select(.code == "CON302" or .code == "CON304") | .command // "" |
		capture("^kubectl consul scale (?<count>[0-9]+) ").count)' <<<"$out"
}

# Follows that advice, if it was given. This changes the cluster, so call it only after the test has seen its own fault end.
rejoin_if_advised() {
	local replicas
	replicas=$(advised_rejoin) || return 0
	at_exit "echo '# $namespace: ran scale $replicas, as CON302 or CON304 recommended'"
	"$KUBECTL_CONSUL" scale "$replicas" -n "$namespace" --yes --timeout 5m
}

# Ends the file here, unless the long tests are wanted.
the_rest_is_long() { # WHAT
	[ -z "${E2E_LONG:-}" ] || return 0
	measure_stop
	echo "# skipped without E2E_LONG=1: $1"
	exit 0
}

# In a namespace whose name starts with "fast-", the lab shortens two of Consul's timers: see tests/lab/short-timers.sh.
# Call this function first to keep the timers that users have. The tour, the oracles, the tests of timing, and one test of each
# kind of change do so.
namespace_prefix=fast
needs_default_timers() { namespace_prefix=e2e; }
[ -z "${E2E_TIMED:-}${RECORD:-}" ] || needs_default_timers

new_namespace() { # NAME: a namespace of this run
	namespace=$namespace_prefix-$1-$$
	token=''
	kubectl create namespace "$namespace" >/dev/null
	namespaces+=("$namespace")
}

# An idle cluster takes CPU time from the other files, and so do servers that take their time to leave.
end_pods_soon() { kubectl -n "$1" delete pods --all --grace-period=1 --wait=false &>/dev/null || true; } # NAMESPACE
drop_namespace() { kubectl delete namespace "$namespace" --wait=false >/dev/null && end_pods_soon "$namespace"; }

kube() { kubectl -n "$namespace" "$@"; }

# Prints an object or a list of $namespace as JSON. The proxy of tests/e2e/run needs much less CPU time than a new kubectl.
fetch() { # RESOURCE[/NAME]
	local path=/api/v1/namespaces/$namespace/$1
	if [ -S "${E2E_API:-}" ]; then curl -fsS -m 120 --unix-socket "$E2E_API" "http://localhost$path"; else kubectl get --raw "$path"; fi
}

pod_field() { fetch "pods/$1" | jq -j "$2 // empty"; } # POD PATH

deploy_plain() { # [OPTION…]: three servers in $namespace, with the defaults that users get
	"$KUBECTL_CONSUL" deploy -n "$namespace" --image "$E2E_IMAGE" --storage-size 1Gi --timeout 6m "$@"
}

# Prints the options with which a new cluster has ACLs and backups only if the test asks for them, in the given options or
# in a values file. This keeps the tests cheap. It prints nothing for a cluster that has data.
opt_outs() { # OPTION… of deploy
	local word previous='' name=consul asked=" $* "
	for word; do
		[ "$previous" != --name ] || name=$word
		[[ $previous != --values || ! -f $word ]] || asked+=$(<"$word")
		previous=$word
	done
	! fetch "persistentvolumeclaims/data-$name-0" &>/dev/null || return 0
	[[ $asked =~ --(no-)?acl|acls\"?:|aclDefaultPolicy ]] || echo --no-acls
	[[ $asked == *snapshotSchedule* ]] || echo --no-backups
}

# shellcheck disable=SC2046 # Each line is one option.
deploy_ours() { deploy_plain $(opt_outs "$@") "$@"; } # [OPTION…]

# shellcheck disable=SC2046
plugin_deploy() { plugin deploy -n "$namespace" $(opt_outs "$@") "$@"; } # [OPTION…]

must_run() { "$@" >"$scratch/deploy" 2>&1 || { cat "$scratch/deploy" && exit 1; }; } # COMMAND…
must_deploy() { must_run deploy_ours "$@"; } # [OPTION…]

must_deploy_plain() { # [OPTION…]: also sets $token, and waits for the first backup
	must_run deploy_plain "$@"
	read_token
	must_run kube wait --for=condition=complete --timeout=10m job --all
}

foreign_manifest() { # [IMAGE]: three servers that the plugin did not make, as YAML
	sed "s#CONSUL_IMAGE#${1:-$E2E_IMAGE}#" tests/lab/foreign.yaml
}

# Installs Debian's chromium for browser.py if it is missing. Ends the file here if that fails.
needs_browser() {
	command -v chromium >/dev/null || src/packaging/deps packages chromium >"$scratch/apt" 2>&1 ||
		{ echo '# skipped: chromium cannot be installed here' && exit 0; }
}

needs_api() { # RESOURCE: ends the file here if this Kubernetes does not have it
	kubectl get "$1" >/dev/null 2>&1 || { echo "# skipped: this Kubernetes has no $1" && exit 0; }
}

# An admission policy for new pods in $namespace only, which is deleted with it. The rest of its spec is on standard input.
add_policy() { # Mutating|Validating
	local head actions='' version
	version=$(kubectl api-resources --api-group admissionregistration.k8s.io | awk -v kind="$1AdmissionPolicy" '$NF == kind { print $(NF - 2) }')
	head="apiVersion: $version
metadata:
  name: $namespace
  ownerReferences:
  - {apiVersion: v1, kind: Namespace, name: $namespace, uid: $(kubectl get namespace "$namespace" -o jsonpath='{.metadata.uid}')}"
	[ "$1" = Mutating ] || actions=', validationActions: [Deny]'
	kubectl create -f - >/dev/null <<END
$head
kind: $1AdmissionPolicy
spec:
  matchConstraints:
    namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $namespace}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
$(cat)
---
$head
kind: $1AdmissionPolicyBinding
spec: {policyName: $namespace$actions}
END
}

# For an auth method with the JWT of the ServiceAccount "default".
let_review_tokens() {
	kubectl create clusterrolebinding "$namespace" --clusterrole system:auth-delegator --serviceaccount "$namespace:default" --dry-run=client -o json |
		jq --arg uid "$(kubectl get namespace "$namespace" -o 'jsonpath={.metadata.uid}')" \
			'.metadata.ownerReferences = [{apiVersion: "v1", kind: "Namespace", name: .metadata.name, uid: $uid}]' | kubectl create -f - &&
		kube create role accounts --verb get --resource serviceaccounts &&
		kube create rolebinding accounts --role accounts --serviceaccount "$namespace:default"
}

role_for() { # USER RESOURCE…: may read the objects, and use only those subresources of pods
	local user=$1 name=$1
	shift
	kube create role "$name" --verb=get,list \
		--resource=pods,persistentvolumeclaims,statefulsets.apps,poddisruptionbudgets.policy >/dev/null
	kube create rolebinding "$name" --role="$name" --user="$user" >/dev/null
	kube create role "$name-ask" --verb=get,create "${@/#/--resource=pods/}" >/dev/null
	kube create rolebinding "$name-ask" --role="$name-ask" --user="$user" >/dev/null
}

# ------------------------------------------------------------------------------------- servers, without the plugin

in_pod() { # POD COMMAND…
	kube exec "$1" -- "${@:2}"
}

# kubectl exec loses the end of a long output if its reader is slow, and may still exit with 0.
copy_once() { in_pod "$1" cat "$2" >"$3" && [ "$(in_pod "$1" sh -c 'sha256sum <"$0"' "$2")" = "$(sha256sum <"$3")" ]; }
copy_from_pod() { until_true 600 copy_once "$@"; } # POD PATH FILE

# On a busy machine, the API server occasionally drops an exec that ends right after its input ("websocket: close 1006").
write_once() { kube exec -i "$1" -- sh -c 'cat >"$0"' "$2" <"$3"; }
copy_to_pod() { until_true 120 write_once "$@"; } # POD PATH FILE

image_that_reports() { tests/lab/lab image version "$1"; } # VERSION

# Whoever knows the Secret may do everything: $token is the management token from now on, none where there is no Secret.
secret_of() { fetch "secrets/$1" 2>/dev/null | jq -j --arg key "${2//\\/}" '.data[$key] // empty' | base64 -d; } # NAME KEY
read_token() { token=$(secret_of consul-acl-bootstrap token); }

consul_in() { # POD ARGUMENT…: consul's own commands there; the token goes over standard input
	if [ -z "$token" ]; then
		in_pod "$1" consul "${@:2}"
		return
	fi
	kube exec -i "$1" -- sh -c \
		'read -r CONSUL_HTTP_TOKEN && export CONSUL_HTTP_TOKEN && exec consul "$@"' sh "${@:2}" <<<"$token"
}

# answer_of COMMAND…: what it prints, once it succeeds. On a busy machine there may be an election at any moment, and Consul
# answers few questions until it is over.
keep_answer() { answer=$("$@") && [ -n "$answer" ]; }
answer_of() { local answer; until_true 120 keep_answer "$@" && echo "$answer"; }

# Asks a server through the API server's proxy for pods, which starts no program in the pod. Returns 1 if Consul responds with an
# error, and 2 if the server cannot be reached in this way, or needs long to respond.
consul_get() { # POD PATH
	local target response
	[ -S "${E2E_API:-}" ] || return 2
	for target in "$1:8500" "https:$1:8501"; do
		response=$(curl -s -m 2 -H @- -w '%{http_code}' --unix-socket "$E2E_API" \
			"http://localhost/api/v1/namespaces/$namespace/pods/$target/proxy/v1/$2" <<<"X-Consul-Token: ${token:-}") || return 2
		case ${response: -3} in
		200) echo "${response%200}" && return ;;
		403 | 500) [[ $response == '{"kind":"Status"'* ]] || return 1 ;;
		esac
	done
	return 2
}

# Prints the rows that a command of Consul prints, which the jq filter makes from the response if consul_get has one.
consul_rows() { # POD PATH FILTER ARGUMENT…
	local response
	response=$(consul_get "$1" "$2")
	case $? in
	0) jq -r "$3 | join(\" \")" <<<"$response" ;;
	1) return 1 ;;
	*) consul_in "$1" "${@:4}" 2>/dev/null | tail -n +2 ;;
	esac
}

raft_peers() { # POD: prints NODE ID ADDRESS leader|follower true|false
	consul_rows "$1" operator/raft/configuration \
		'.Servers[] | [.Node, .ID, .Address, if .Leader then "leader" else "follower" end, "\(.Voter)"]' operator raft list-peers
}

# Raft's voters as the pod's server has them: their node names, sorted, on one line.
voters() { raft_peers "$1" | awk '$5 == "true" { print $1 }' | sort | xargs; }

peers() { raft_peers "$1" | awk '{ print $1 }' | sort | xargs; }

leader_of() { raft_peers "$1" | awk '$4 == "leader" { print $1 }'; } # POD: as it sees it

# Of the first server that answers: each asks the leader itself, and one that is down for minutes knows nothing.
leader() {
	local pod found
	for pod in consul-0 consul-1 consul-2; do
		found=$(leader_of "$pod")
		[ -z "$found" ] || { echo "$found" && return; }
	done
}

members_that_are() { # STATUS: node names, on one line
	consul_rows consul-0 agent/members '.[] | [.Name, .Addr, ["none", "alive", "leaving", "left", "failed"][.Status]]' members |
		awk -v status="$1" '$3 == status { print $1 }' | sort | xargs
}

crash() { in_pod "$1" kill -QUIT 1; }
restarts_of() { pod_field "$1" '.status.containerStatuses[0].restartCount'; } # POD
# From its second end on, the kubelet waits before it starts a container again. It may say CrashLoopBackOff only much later.
is_backing_off() { # POD
	fetch "pods/$1" | jq -e '.status.containerStatuses[0] | .restartCount > 0 and .state.running == null' >/dev/null
}
# Crashes the server whenever it runs, until it is down for a while.
crash_until_down() { crash "$1" 2>/dev/null; is_backing_off "$1"; }

claims() { kube get pvc -o jsonpath='{.items[*].metadata.name}'; }

first_servers() { # NUMBER: consul-0 consul-1 …
	local i
	for ((i = 0; i < $1; i++)); do echo "consul-$i"; done | xargs
}

# kubelet waits 5 minutes at most before it starts a container again.
healthy_again() {
	plugin health -n "$namespace" --wait --timeout 6m
	expect 'healthy after that' 0
}

another_leads() { [[ $(leader) == consul-[1-9] ]]; }
crash_until_another_leads() {
	another_leads && return
	[ -z "$(leader)" ] || crash consul-0
	return 1
}

# exactly NUMBER: peers are the first NUMBER servers, all voting, and no member is failed.
exactly() {
	local listed failed
	listed=$(answer_of raft_peers consul-0 | awk '{ print $1 ($5 == "true" ? "" : "(no-vote)") }' | sort | xargs)
	failed=$(members_that_are failed) || return
	echo "peers: $listed; failed: $failed"
	[ "$listed" = "$(first_servers "$1")" ] && [ -z "$failed" ]
}

# ------------------------------------------------------------------------------------------------ a lost quorum

last_index() { consul_in "$1" info | awk '$1 == "last_log_index" { print $3 }'; }
same_log() { # POD POD
	local index
	index=$(last_index "$1") && [ -n "$index" ] && [ "$index" = "$(last_index "$2")" ]
}

none_terminates() { # pod/NAME…
	local pods
	pods=$(fetch pods) &&
		jq -e 'all(.items[].metadata | select("pod/\(.name)" | IN($ARGS.positional[])); .deletionTimestamp == null)' --args "$@" <<<"$pods"
}

# For pods that come back under their names: the wait of kubectl delete can then hang, and it has no deadline.
delete_pods() { # ARGUMENT… of kubectl delete pod
	local deleted deleted_pods
	deleted=$(kube delete pod "$@" --wait=false -o name) || return
	mapfile -t deleted_pods <<<"$deleted"
	[ -z "$deleted" ] || until_lasting 300 none_terminates "${deleted_pods[@]}"
}

# Their claims, their data and their pods, at once.
destroy() { # POD…
	kube delete pvc "${@/#/data-}" --wait=false
	delete_pods "$@" --grace-period=0 --force
} >/dev/null 2>&1

node_id() { in_pod "$1" cat /consul/data/node-id; }
is_another() { local id; id=$(node_id "$1") && [ -n "$id" ] && [ "$id" != "$2" ]; } # POD FORMER
points_to_recover() { plugin health -n "$namespace"; [ "$code" = 2 ] && [[ $out == *'kubectl consul recover'* ]]; }

# lose POD…: destroyed, back without data; until health has found that out.
lose() {
	local former
	former=$(node_id "$1")
	destroy "$@"
	check "$* come back without data" until_true 180 is_another "$1" "$former"
	check 'health is CRITICAL and points to recover' until_true 120 points_to_recover
}

# ----------------------------------------------------------------------------------------------------- nodes

disturbs_nodes=''

# Files that cut off, stop or drain nodes call this first: tests/e2e/run then runs them alone. Only the lab's nodes are
# disturbed. At the end of the file all of them are joined, ready and uncordoned, also after a failure or an interrupt.
needs_nodes_alone() {
	[ -z "${E2E_KUBECONFIG:-}" ] || { echo '# skipped: only nodes of the lab are cut off, stopped and drained'; exit 0; }
	disturbs_nodes=1
}

# A file that calls this runs beside at most one other such file. Servers that are short of CPU time log real errors.
needs_quiet_lab() { :; }

lab_node() { tests/lab/lab node "$@"; } # NODE cut|join|stop|start
node_of() { pod_field "$1" .spec.nodeName; } # POD
other_than() { first_servers 3 | tr ' ' '\n' | grep -v "^$1$" | head -n 1; } # POD

restore_nodes() {
	trap '' INT TERM
	tests/lab/lab alive >/dev/null || return 0 # otherwise "up" would replace the lab, and delete its logs
	tests/lab/lab up >"$scratch/lab" 2>&1 || { not_ok 'the nodes are restored' && cat "$scratch/lab"; }
	kubectl uncordon -l kubernetes.io/hostname >/dev/null
}

# --------------------------------------------------------------------------------------------------- volumes
# The lab's volumes are directories, and have no size. For a class that expands, a test plays the storage driver: it sets the
# capacity that the claim reports. A full volume is a tmpfs, which that driver enlarges.

add_expanding_class() { # named as the namespace, and deleted with it
	kubectl create -f - >/dev/null <<END
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: $namespace
  ownerReferences: [{apiVersion: v1, kind: Namespace, name: $namespace, uid: $(kubectl get namespace "$namespace" -o 'jsonpath={.metadata.uid}')}]
provisioner: $(kubectl get storageclass lab-local -o 'jsonpath={.provisioner}')
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
END
}

directory_of() { kubectl get pv "$(kube get pvc "data-$1" -o 'jsonpath={.spec.volumeName}')" -o 'jsonpath={.spec.local.path}'; }
on_node() { lab_node "$(node_of "$1")" exec "${@:2}"; } # POD COMMAND…

drive() { # SIZE [COMMAND]: the driver's part, once deploy has asked for that size
	local pod
	is_asked() { [ "$(kube get pvc "data-$pod" -o 'jsonpath={.spec.resources.requests.storage}')" = "$1" ]; }
	for pod in consul-0 consul-1 consul-2; do
		until_true 600 is_asked "$1" && "${2:-true}" "$pod" &&
			kube patch pvc "data-$pod" --subresource status --type merge -p "{\"status\":{\"capacity\":{\"storage\":\"$1\"}}}" >/dev/null
	done
}

# Runs one job of a schedule. A job that cannot connect to the leader logs the error, and then uses the Service.
job_reaches_the_leader() { # CRONJOB
	kube create job --from="cronjob/$1" direct && kube wait --for=condition=complete --timeout=10m job/direct &&
		lacks 'dial tcp|x509' kube logs job/direct --all-containers
}

# round_trip ARGUMENT…: the file that a cluster prints has no difference to it, also for the API server.
round_trip() {
	"$KUBECTL_CONSUL" deploy --show-values=all "$@" >"$scratch/all.yaml" && "$KUBECTL_CONSUL" diff --values "$scratch/all.yaml" "$@"
}

# ------------------------------------------------------------------------------------------------ questions

# answered CHANGE ARGUMENT…: the plugin on a terminal. While it waits at its first question, the function CHANGE runs; then
# all questions get a yes. Sets $out and $code as plugin does.
answered() {
	local pid changed=0
	rm -f "$scratch/answer" && mkfifo "$scratch/answer" && : >"$scratch/asked"
	python3 tests/e2e/support/answer.py "$scratch/answer" "$KUBECTL_CONSUL" "${@:2}" >"$scratch/asked" &
	pid=$!
	exec 9<>"$scratch/answer"
	has_asked() { grep -q 'continue?' "$scratch/asked" || ! kill -0 "$pid"; }
	until_true 600 has_asked && "$1" || changed=1
	echo >&9
	code=0
	wait "$pid" || code=$?
	exec 9>&-
	out=$(<"$scratch/asked") err=''
	return "$changed"
}

# ------------------------------------------------------------------------- the client that writes all the time
# See writer.c. It reaches pods by their addresses, as only the lab's machine does.

writer_pid='' list_pid=''

# writer_start [OPTION…]: writes to the cluster in $namespace from now on, by HTTPS and with a token where it has them.
# The Service is named consul.
writer_start() {
	secret_of consul-tls 'ca\.crt' >"$scratch/ca.crt"
	[ ! -s "$scratch/ca.crt" ] || set -- -c "$scratch/ca.crt" "$@"
	read_token
	echo "$token" >"$scratch/token"
	[ -z "$token" ] || set -- -t "$scratch/token" "$@"
	rm -f "$scratch/list" "$scratch/writer"
	mkfifo "$scratch/list"
	kubectl -n "$namespace" get endpoints consul -w -o \
		jsonpath='{.subsets[*].addresses[*].ip} {.subsets[*].notReadyAddresses[*].ip}{"\n"}' >"$scratch/list" 2>/dev/null &
	list_pid=$!
	"$E2E_BIN/writer" "$@" <"$scratch/list" >"$scratch/writer" 2>&1 &
	writer_pid=$!
	until_true 300 grep -q '^writing' "$scratch/writer"
}

# What everybody who trusts the servers has to do while the authority changes: have the bundle that is in the Secret by now.
follower_pid=''
follow_authority() {
	while sleep 1; do
		secret_of consul-tls 'ca\.crt' >"$scratch/ca.new" && [ -s "$scratch/ca.new" ] && mv "$scratch/ca.new" "$scratch/ca.crt"
	done &
	follower_pid=$!
}

phase_count() { grep -c '^phase' "$scratch/writer"; }
phase_ended() { [ "$(phase_count)" -gt "$1" ]; }

# writer_phase NAME: prints what the client saw since the last one; $phase has the line.
writer_phase() {
	local before
	before=$(phase_count)
	kill -USR1 "$writer_pid" && until_true 300 phase_ended "$before"
	phase=$(grep '^phase' "$scratch/writer" | tail -n 1)
	echo "#   $1: ${phase#phase }"
}

phase_value() { grep -oE "$1 [0-9]+" <<<"$phase" | cut -d ' ' -f 2; } # NAME

# Ends it; its lines stay in $scratch/writer. 0: every acknowledged write was read back.
writer_stop() {
	local status=0
	kill -TERM "$writer_pid" && wait "$writer_pid" || status=$?
	kill "$list_pid" 2>/dev/null
	writer_pid='' list_pid=''
	cat "$scratch/writer"
	return "$status"
}

writer_value() { awk -v name="$1" '$1 == name { print $2 }' "$scratch/writer"; } # NAME, once it has ended

# Milliseconds in which servers of ours (raft_multiplier 1) may have no leader, for one election. A leader of 1.8 that
# leaves tells nobody: it is missed after 1 to 3 s, and every round of votes that nobody wins takes 1 to 2 s more (4.2 s in
# all were seen).
one_election=8000

# The limit itself applies on a machine that does nothing else, where `make bench-outages` sets E2E_TIMED. All other runs allow
# a minute more, which a busy machine does not need, but a wait for a timeout or a lost quorum does.
check_time() { # NAME MILLISECONDS LIMIT
	local limit=$3
	[ -n "${E2E_TIMED:-}" ] || limit=$((limit + 60000))
	check "$1 for at most $limit ms" test "$2" -le "$limit"
}

# What tests say: from here on, what follows is (not) to be counted, and what it came to.
measure_start() { # [OPTION…]: the writer's
	[ -n "${E2E_TIMED:-}" ] || set -- -l "$@"
	if [ -n "${E2E_KUBECONFIG:-}" ]; then
		echo "# skipped: nothing writes, because only the lab's pods are reached by their addresses"
	elif ! writer_start "$@"; then
		not_ok 'the client writes'
		cat "$scratch/writer"
	fi
}

measure_skip() { [ -z "$writer_pid" ] || writer_phase 'not counted'; }

measured() { # NAME [MILLISECONDS]: since the last one; the limit without a leader is one election by default
	local most=${2:-$one_election}
	[ -n "$writer_pid" ] || return 0
	writer_phase "$1"
	if [ -n "${E2E_TIMED:-}" ]; then
		check_time "$1: there is no leader" "$(phase_value longest-leaderless-ms)" "$most"
	else
		check_time "$1: writes fail" "$(phase_value longest-gap-ms)" "$most"
	fi
}

measure_stop() {
	[ -n "$writer_pid" ] || return 0
	[ -z "$follower_pid" ] || kill "$follower_pid"
	follower_pid=''
	check 'no acknowledged write is lost' writer_stop
	echo "#   in all: $(writer_value acknowledged) of $(writer_value tried) writes acknowledged, $(writer_value lost) of them lost"
}

# Runs COMMAND when the file ends, also after a failure or an interrupt.
exit_commands=()
at_exit() { exit_commands+=("$1"); } # COMMAND

finish() {
	local code=$? command
	for command in "${exit_commands[@]}"; do eval "$command" 2>/dev/null; done
	[ -z "$writer_pid" ] || kill -KILL "$writer_pid" "$list_pid" $follower_pid 2>/dev/null
	[ -z "$disturbs_nodes" ] || restore_nodes
	rm -rf "$scratch"
	[ ${#namespaces[@]} -eq 0 ] || kubectl delete namespace "${namespaces[@]}" --wait=false >/dev/null 2>&1
	[ ${#namespaces[@]} -eq 0 ] || end_pods_soon "${namespaces[-1]}"
	[ "$code" -eq 0 ] || exit "$code"
	[ "$failures" -eq 0 ] || exit 1
}

# At the deadline: where the file was, and the output that check and plugin were holding back. Standard output may lead to
# their files at this moment.
stopped() {
	local i file
	trap : INT TERM
	{
		for ((i = 1; i < ${#FUNCNAME[@]} - 1; i++)); do
			echo "# stopped in ${FUNCNAME[i]}, called at ${BASH_SOURCE[i + 1]}:${BASH_LINENO[i]}"
		done
		for file in check out err; do
			[ ! -s "$scratch/$file" ] || tail -n 8 "$scratch/$file" | awk -v file="$file" '{ print "# last " file ": " $0 }'
		done
	} >>"${E2E_LOG:-/dev/null}"
	exit 130
}
trap finish EXIT
trap stopped INT TERM
