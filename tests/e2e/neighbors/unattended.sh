#!/usr/bin/env bash
# A year of a pipeline that runs from one file, without a terminal, in a locked namespace and with only the printed Role: deploy,
# a backup, a renewal, a change and its revert. An administrator also scales and restarts the servers. kube-network-policies
# enforces the NetworkPolicies from the start, and a client writes throughout.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'a pipeline in a locked namespace'
# shellcheck source=tests/e2e/support/unattended/lib.sh
source "$(dirname "$0")/../support/unattended/lib.sh"
# shellcheck source=tests/e2e/support/neighbors/lib.sh
source "$(dirname "$0")/../support/neighbors/lib.sh"

# The writer and this script's own requests come from this machine. Their rule also tests a named port.
write_values() { # [MORE LINES]
	write_file "  ingress: [{from: [{ipBlock: {cidr: $machine/32}}], ports: [{port: https}]}]"$'\n'"${1:-}"
}
address_of_machine() {
	ip -json route get "$(kubectl get nodes -o 'jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}')" | jq -er '.[0].prefsrc'
}

run_client() { # NAME: a pod that serves a health check on port 8080
	kube run "$1" --image "$E2E_IMAGE" --labels "app=$1" --dry-run=client -o json --command -- httpd -f -p 8080 -h /etc |
		jq '.spec.terminationGracePeriodSeconds = 1 | .spec.containers[0] += {resources: {limits: {cpu: "100m", memory: "64Mi"}},
			securityContext: {runAsUser: 100, runAsNonRoot: true, allowPrivilegeEscalation: false, capabilities: {drop: ["ALL"]},
				seccompProfile: {type: "RuntimeDefault"}}}' | kube create -f - &&
		kube wait --for condition=Ready "pod/$1" --timeout 5m
}
allow_everything_for() { # NAME
	jq -n --arg name "$1" '{apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: {name: $name}, spec: {
		podSelector: {matchLabels: {app: $name}}, ingress: [{}], egress: [{}]}}' | kube create -f -
}

try() { # FROM TO PORT/PROTOCOL: FROM and TO are pods. UDP is a DNS query.
	case $3 in
	*/TCP) in_pod "$1" nc -w 3 "$(address_of "$2")" "${3%/*}" -e true ;;
	*/UDP) [[ $(in_pod "$1" nslookup -type=a -timeout=3 -retry=1 consul.service.consul "$(address_of "$2"):${3%/*}") == *Server:* ]] ;;
	esac
}
connects() { until_true 120 try "$@"; }

# A connection can also fail on a busy machine, so the enforcer must have logged the drop.
is_dropped() { ! try "$@" && grep -qx "drop $(address_of "$1") $(address_of "$2") $3" <<<"$(enforcer_verdicts)"; }
is_blocked() { until_true 120 is_dropped "$@"; }

# Prints the distinct verdicts for connections from running pods, with each pod's role in place of its address.
verdicts_by_role() {
	kube get pods --field-selector status.phase=Running -o json |
		jq -r '.items[] | "\(.status.podIP) \(.metadata.labels | .["app.kubernetes.io/component"] // .app)"' >"$scratch/roles"
	enforcer_verdicts | awk 'NR == FNR { role[$1] = $2; next }
		$2 in role { print $1, role[$2], ">", ($3 in role ? role[$3] : "outside"), $4 }' "$scratch/roles" - | sort -u
}

add_agents() {
	"$KUBECTL_CONSUL" client agent -n "$namespace" | kube apply -f - &&
		kube set resources daemonset consul-agent --limits memory=256Mi && kube rollout status daemonset consul-agent --timeout 10m
}
agent_pod() { kube get pods -l app.kubernetes.io/name=consul-agent -o 'jsonpath={.items[0].metadata.name}'; }
check_web() { # POD: its agent asks the pod web
	local service
	service=$(jq -n --arg address "$(address_of web):8080" '{service: {name: "web", check: {interval: "5s", tcp: $address}}}')
	in_pod "$1" sh -c 'echo "$0" >/tmp/web.json' "$service" && consul_in "$1" services register /tmp/web.json
}
web_check_is() { # STATUS
	kube exec -i "$agent" -- sh -c 'read -r token && wget -qO- --header "X-Consul-Token: $token" http://127.0.0.1:8500/v1/agent/checks' <<<"$token" |
		jq -e --arg status "$1" '.["service:web"].Status == $status'
}
without_token() { token='' api_of consul-0 'kv/e2e/?keys' >/dev/null; }
is_closed() { api_of consul-0 'kv/e2e/?keys' >/dev/null && fails_with 'error: 40[34]' without_token; }

new_locked_namespace unattended
machine=$(address_of_machine)
check 'the enforcer runs on all nodes' enforcer_start
for name in web stranger; do check "the pod $name runs" run_client $name; done
check 'web may use the network' allow_everything_for web
check 'the namespace blocks a pod without a policy' is_blocked stranger web 8080/TCP
check 'stranger may use the network' allow_everything_for stranger
check 'and now connects' connects stranger web 8080/TCP

plugin deploy -n "$namespace" --image "$E2E_IMAGE" --preflight
expect 'without networkPolicy the preflight warns' 4 'NetworkPolicy closed would block 8300/TCP'
write_values
check 'an administrator grants the printed Role' grant_printed_role
ci deploy --values "$file" --yes --timeout 10m
expect 'the first deploy' 0 '^HEALTHY' 'cronjob.batch/consul-snapshot created'
measure_start
ci diff --values "$file"
expect 'diff has no difference' 0
check 'and lists no default as an edit' test "$out$err" = $'no object would change\nno server is restarted'
before=$(servers_now)
ci deploy --values "$file" --yes
expect 'the second deploy' 0 '^HEALTHY'
check 'client agents join' add_agents
agent=$(agent_pod)
check 'an agent checks the health of web' check_web "$agent"
check 'and the check passes' until_true 120 web_check_is passing

# Gossip reuses its UDP flows, so the enforcer sees them only when they begin.
has_verdicts() { # VERDICT…
	local verdict verdicts
	verdicts=$(verdicts_by_role)
	for verdict; do grep -qx "$verdict" <<<"$verdicts" || return; done
}
check 'servers and agents gossip over UDP' until_true 120 has_verdicts 'accept '{server,client}' > '{server,client}' 8301/UDP'

# No server or agent starts or stops until the end of the renewal, so the enforcer knows all their addresses.
enforcer_forget
for way in 'consul-0 8501/TCP' 'consul-0 8600/UDP' "$agent 8500/TCP"; do
	read -r pod port <<<"$way"
	check "the listed client reaches $way" connects web "$pod" "$port"
	check 'another pod does not' is_blocked stranger "$pod" "$port"
done
check 'the listed client does not reach raft' is_blocked web consul-0 8300/TCP
check 'a server reaches the RPC port of a server' connects consul-0 consul-1 8300/TCP
check 'and its gossip port' connects consul-0 consul-1 8301/TCP
check 'an agent reaches the RPC port of a server' connects "$agent" consul-1 8300/TCP
check 'a server reaches the DNS of Kubernetes' until_true 120 in_pod consul-0 nslookup -type=a "consul-client.$namespace.svc.cluster.local"

check 'a backup' backup_succeeds first
ci snapshot list
expect 'is listed, and verified' 0 ' yes'

# ------------------------------------------------------------------------------------------------- renewal

check 'the certificate has 20 days left' let_certificate_age
put_secret consul-agent tls.crt "$(secret_of consul-tls 'tls\.crt')" >/dev/null
ci diff --values "$file"
expect 'diff shows the renewals' 1 'secret/consul-tls: deploy renews the certificate' \
	'secret/consul-agent: deploy renews the certificate' '^no server is restarted'
ci deploy --values "$file" --yes --timeout 10m
expect_success 'deploy renews'
for name in consul-tls consul-agent; do check "$name lasts as long as the CA" lasts_days $name 3640; done
check 'all servers present the new one' on_all presents consul-tls
check 'no server has restarted so far' servers_are "$before"
measured 'a backup and a renewal'

code=0 err='' out=$(verdicts_by_role)
show_last
expect 'the enforcer has judged the connections' 0 'accept server > server 8300/TCP' 'accept client > web 8080/TCP' 'accept server > outside 53/UDP'
check 'and has dropped none from a server or an agent' test -z "$(grep -E '^drop (server|client) ' <<<"$out")"

# ---------------------------------------------------------------------------------- egress for health checks

write_values '  healthCheckEgress: []'
ci deploy --values "$file" --yes
expect_success 'deploy closes the egress to clients' 'consul-agents configured'
check 'the health check fails' until_true 120 web_check_is critical
check 'a server cannot connect to the client either' is_blocked consul-0 web 8080/TCP
write_values '  healthCheckEgress: [{ports: [{port: 8080}]}]'
ci deploy --values "$file" --yes
expect_success 'deploy opens one port'
check 'the health check passes again' until_true 120 web_check_is passing
check 'no server has restarted for the policies' servers_are "$before"

# --------------------------------------------------------------------------------------- scale and restart

plugin scale 4 --force -n "$namespace" --yes --timeout 15m
expect 'scale to four servers' 0
check 'four servers vote' exactly 4
plugin scale 3 -n "$namespace" --yes --timeout 15m
expect 'scale to three servers' 0
check 'three servers vote' exactly 3
measured 'scale'
uid=$(kube get pod consul-2 -o 'jsonpath={.metadata.uid}')
plugin restart consul-2 -n "$namespace" --yes --timeout 15m
expect 'restart' 0
check 'the server has a new pod' lacks "$uid" servers_now
measured 'restart'

# --------------------------------------------------------------------------------------- a change, its revert

write_values $'aclDefaultPolicy: allow\nconfig: {log_level: debug}'
ci deploy --values "$file" --yes --timeout 20m
expect_success 'a change'
check 'all servers have its setting' on_all logs_at debug
check 'and are open' without_token
write_values
ci diff --values "$file"
expect 'after the revert, diff names what stays' 1 'log_level' '^  aclDefaultPolicy: allow$'
write_values 'aclDefaultPolicy: deny'
ci deploy --values "$file" --yes --pause=false --timeout 20m
expect_success 'the revert, with that key'
check 'the setting is gone' on_all logs_at info
check 'and the servers are closed' is_closed
measured 'a change and its revert'

everything() { kube get statefulset,cronjob,networkpolicy,configmap,service -o json | jq '.items[] | .spec, .data, .metadata.annotations' && servers_now; }
before=$(everything)
sed -i '/^networkPolicy:/,/ingress:/d' "$file"
ci deploy --values "$file" --yes
expect 'a file without the policies that the servers need is refused' 4 'keep networkPolicy in the values'
check 'the refusal has changed nothing' diff <(printf %s "${before:-none}") <(everything)
check 'a backup a year later' backup_succeeds later
write_values
sed -i 's/^snapshotSchedule:.*/snapshotSchedule: {remove: true}/' "$file"
ci deploy --values "$file" --yes
expect_success 'the Role also ends the schedule' 'cronjob.batch/consul-snapshot deleted' 'secret/consul-snapshot deleted'
measure_stop

check 'the enforcer still blocks the other pod' is_blocked stranger consul-0 8501/TCP
kube delete networkpolicy consul-servers >/dev/null
check 'without their policy, the servers cannot connect to each other' is_blocked consul-0 consul-1 8300/TCP
plugin health -n "$namespace"
check 'health names the policy' grep -q 'NetworkPolicy closed denies' <(tr -s ' \n' ' ' <<<"$out")
plugin restart -n "$namespace" --dry-run
check 'restart is refused' test "$code" = 4
