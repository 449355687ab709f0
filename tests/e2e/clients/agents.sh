#!/usr/bin/env bash
# `restart --agents` and `client agent --host-port` with real agents, services and locks.
# shellcheck disable=SC2016,SC2119 # the pod expands its own variables, and agents_start needs no options
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'restarts of client agents, and their host port'
# shellcheck source=tests/e2e/support/applications/lib.sh
source tests/e2e/support/applications/lib.sh

ours() { plugin "$@" "${target[@]}"; }
agents() { kube get pods -l app.kubernetes.io/name=consul-agent "$@"; }
agent_on() { agents --field-selector "spec.nodeName=$1" -o 'jsonpath={.items[*].metadata.name}'; } # NODE
agent_names() { agents -o name | sort; }
kept_since() { local now; now=$(agent_names) && comm -12 <(echo "$1") <(echo "$now") | wc -l; } # NAMES
patch_agents() { kube patch daemonset consul-agent -p "$1" >/dev/null; }
is_healthy() { consul_in consul-0 watch -type service -service "$1" -passingonly true | grep "\"Service\": \"$1\""; }
holds_lock() { consul_in consul-0 kv get -detailed web/leader/.lock | grep -E '^Session +[0-9a-f]'; }

# Runs the command that the last output printed for resuming.
resume() { # [OPTION…]
	local words
	read -ra words <<<"$(sed -n 's/.*to resume: .* \(restart .*\)/\1/p' <<<"$err")"
	plugin "${words[@]}" "$@"
}

new_namespace agents
users=$namespace target=(-n "$namespace")
check 'a server starts' deploy_ours --replicas 1 --acls
read_token
ours restart --agents --yes
expect 'a cluster without agents gets a clear error' 1 'found no DaemonSet that runs client agents'
set_up() { agents_start && app_start web '' && until_true 300 holds_lock && until_true 300 is_healthy web; }
check 'agents and an application start' set_up
[ "$failures" -eq 0 ] || exit 1
web_node=$(kube get pods -l app=web -o 'jsonpath={.items[0].spec.nodeName}')
other_node=$(agents -o 'jsonpath={range .items[*]}{.spec.nodeName}{"\n"}{end}' | grep -vx "$web_node" | tail -n 1)
count=$(agent_names | wc -l)

# -------------------------------------------------------------------------------------------------- the plan

names=$(agent_names)
ours restart consul-agent
expect 'the name of the DaemonSet leads to --agents' 1 'restart --agents'
ours restart --agents --dry-run
expect 'the plan names the lock and the service' 0 "$web_node has 1 session .* the lock on web/leader/.lock" \
	"$web_node has the service web: unavailable until the agent is back" "^$count +$web_node "
ours restart --agents </dev/null
expect 'a script needs --yes' 1 '--yes'
kubectl label namespace "$namespace" pod-security.kubernetes.io/enforce=baseline >/dev/null 2>&1
plugin_until 4 restart --agents --dry-run "${target[@]}"
expect 'no agent is stopped if its new pod would be rejected' 4 'violates PodSecurity'
ours client agent --host-port
expect 'Pod Security forbids the host port' 4 'refuses a pod with a host port.*violates PodSecurity'
kubectl label namespace "$namespace" pod-security.kubernetes.io/enforce- >/dev/null
check 'no agent has restarted' test "$(kept_since "$names")" = "$count"

# ---------------------------------------------------------------------------------------------- broken agents

patch_agents 'spec: {updateStrategy: {type: OnDelete}, template: {spec: {containers: [{name: consul, command: ["false"]}]}}}'
plugin_until 124 restart --agents "$other_node" --yes --timeout 30s "${target[@]}"
expect 'an agent that does not come back stops the run' 124 'to find the cause' "restart $other_node --agents "
ours restart --agents --yes --timeout 30s
expect 'the next run begins with the broken agent, and stops there' 124 "^1 +$other_node .*not ready" 'stopped after deleting [01] of'
check 'the working agents were not touched' test "$(kept_since "$names")" = $((count - 1))
patch_agents 'spec: {template: {spec: {containers: [{name: consul, command: [consul, agent]}]}}}'
ours restart --agents --yes
expect 'with a corrected template, all agents restart' 0 "$count client agents restarted" 'which releases the lock on web/leader/.lock'
check 'every agent has a new pod' test "$(kept_since "$names")" = 0
is_healthy_now() { show_last; is_healthy web; }
check 'the service is healthy as soon as the command ends' is_healthy_now

# ------------------------------------------------------------------ an interruption, and a service that is lost

as_user client agent --keep-registrations=false 2>/dev/null | kubectl apply -f - >/dev/null
check 'the application has its lock again, so its agent restarts last' until_true 300 holds_lock
pod=$(agent_on "$web_node")
: >"$scratch/err"
"$KUBECTL_CONSUL" restart --agents "$pod" "$other_node" --older-than 1s --yes "${target[@]}" >"$scratch/out" 2>"$scratch/err" &
pid=$!
until_true 600 grep 'no healthy instance' "$scratch/err" && kill "$pid"
code=0
wait "$pid" || code=$?
out=$(<"$scratch/out") err=$(<"$scratch/err")
expect 'the plan announces the loss, and the run waits for the service' 130 'web: lost until registered again' \
	"no healthy instance of the service web on $web_node" "to resume: .*restart $web_node $other_node --agents "
names=$(agent_names)
resume --timeout 30s
expect 'the resumed run still waits for the service, and then stops' 124 'an earlier run of this command stopped' \
	'only at startup, restart it'
check 'the application restarts, as the hint advises' app_restart web
check 'its service is back' until_true 300 is_healthy web
resume
expect 'the next run has nothing to do' 0 'nothing to do'
check 'no agent has restarted twice' test "$(kept_since "$names")" = "$count"
check 'no annotation remains' lacks awaited-services kube get daemonset consul-agent -o 'jsonpath={.metadata.annotations}'

# ------------------------------------------------------------------------------------------------- host port

patch_agents 'spec: {updateStrategy: {type: RollingUpdate}}'
# Other tests publish port 8500 on the nodes, too, so only one agent gets it.
patch_agents "spec: {template: {spec: {nodeSelector: {kubernetes.io/hostname: $web_node}}}}"
kube run vault --image "$E2E_IMAGE" --overrides "$(jq -n --arg image "$E2E_IMAGE" --arg node "$web_node" '
	{spec: {nodeName: $node, containers: [{name: "vault", image: $image, command: ["dumb-init", "sleep", "9999"],
		envFrom: [{secretRef: {name: "consul-app-web"}}],
		env: [{name: "HOST_IP", valueFrom: {fieldRef: {fieldPath: "status.hostIP"}}}]}]}}')" >/dev/null
writes_at_host_ip() { in_pod vault sh -c 'CONSUL_CACERT= consul kv put -http-addr "$HOST_IP:8500" web/by-host-ip 1'; }
check 'the agents get a host port' agents_start --host-port
check 'a pod writes through HOST_IP:8500' until_true 300 writes_at_host_ip
ours client agent
check 'printing the manifest again changes nothing' kubectl diff -f "$scratch/out"
check 'the host port is closed' agents_start --host-port=false
check 'the pod cannot write through HOST_IP:8500 any more' fails_with 'Failed writing data' writes_at_host_ip
