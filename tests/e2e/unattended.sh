#!/usr/bin/env bash
# A year of a pipeline, from one file, without a terminal, in a locked namespace and with only the printed Role: deploy, a backup,
# a renewal, a change, its revert. A client writes throughout, and all connections of the pods are held against the policies.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

the_rest_is_long 'a pipeline in a locked namespace'
# shellcheck source=tests/e2e/unattended/lib.sh
source "$(dirname "$0")/unattended/lib.sh"

# Each recorder ends when this script closes the pipe.
record_connections() {
	local node until_closed='"$@" & read -r _; kill $!'
	mkfifo "$scratch/recording"
	for node in $(kubectl get nodes -o 'jsonpath={.items[*].metadata.name}'); do
		lab_node "$node" exec sh -c "$until_closed" sh conntrack -E -e NEW -o timestamp -b 8000000 \
			<"$scratch/recording" >>"$scratch/events" 2>/dev/null &
	done
	sh -c "$until_closed" sh kubectl -n "$namespace" get pods -w --output-watch-events -o json <"$scratch/recording" |
		jq --unbuffered -c '.time = now' >"$scratch/pods" &
	exec 8>"$scratch/recording"
}
judge() { kube get networkpolicies -o json | jq "${1:-.}" | tests/e2e/unattended/connections.py "$scratch/pods" "$scratch/events"; } # [FILTER]

# It asks the servers, their DNS and an agent, and serves a health check. Its owner allows it everything.
run_client() { # NAME
	jq -n --arg name "$1" '{apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: {name: $name}, spec: {
		podSelector: {matchLabels: {app: $name}}, ingress: [{}], egress: [{}]}}' | kube create -f - || return
	kube run "$1" --image "$E2E_IMAGE" --labels "app=$1" --dry-run=client -o json --command -- httpd -f -p 8080 -h /etc |
		jq '.spec.terminationGracePeriodSeconds = 1 | .spec.containers[0] += {resources: {limits: {cpu: "100m", memory: "64Mi"}},
			securityContext: {runAsUser: 100, runAsNonRoot: true, allowPrivilegeEscalation: false, capabilities: {drop: ["ALL"]},
				seccompProfile: {type: "RuntimeDefault"}}}' | kube create -f - &&
		kube wait --for condition=Ready "pod/$1" --timeout 5m &&
		until_true 120 in_pod "$1" nc -w 3 "consul-client.$namespace.svc" 8501 -e true &&
		until_true 120 in_pod "$1" wget -qO- "http://consul-agent.$namespace.svc:8500/v1/status/leader" || return
	in_pod "$1" nslookup -type=a consul.service.consul "$(address_of consul-0):8600" || true # ACLs hide the name
}
add_agents() {
	"$KUBECTL_CONSUL" client agent -n "$namespace" | kube apply -f - &&
		kube set resources daemonset consul-agent --limits memory=256Mi && kube rollout status daemonset consul-agent --timeout 10m
}
agent_pod() { kube get pods -l app.kubernetes.io/name=consul-agent -o 'jsonpath={.items[0].metadata.name}'; }
check_web() { # POD: its agent asks the pod web
	kube get pod web -o json | jq '{service: {name: "web", check: {interval: "5s", tcp: "\(.status.podIP):8080"}}}' |
		kube exec -i "$1" -- sh -c 'cat >/tmp/web.json' && consul_in "$1" services register /tmp/web.json
}
without_token() { token='' api_of consul-0 'kv/e2e/?keys' >/dev/null; }
is_closed() { api_of consul-0 'kv/e2e/?keys' >/dev/null && ! without_token; }

new_locked_namespace unattended
record_connections
plugin deploy -n "$namespace" --image "$E2E_IMAGE" --preflight
expect 'without networkPolicy the preflight warns' 4 'NetworkPolicy closed would block 8300/TCP'
write_file
check 'an administrator grants the printed Role' grant_printed_role
ci deploy --values "$file" --yes --timeout 10m
expect 'the first deploy' 0 '^HEALTHY' 'cronjob.batch/consul-snapshot created' '^renewal +run deploy again from 2'
measure_start
ci diff --values "$file"
expect 'diff has no difference' 0
check 'and lists no default as an edit' test "$out$err" = $'no object would change\nno server is restarted'
before=$(servers_now)
ci deploy --values "$file" --yes
expect 'the second deploy' 0 '^HEALTHY'
check 'client agents join' add_agents
for name in web stranger; do check "the pod $name runs" run_client $name; done
check 'an agent checks the health of web' check_web "$(agent_pod)"

check 'a backup' backup_succeeds first
ci snapshot list
expect 'is listed, and verified' 0 ' yes'

# ------------------------------------------------------------------------------------------------- renewal

check 'the certificate has 20 days left' let_certificate_age
put_secret consul-agent tls.crt "$(secret_of consul-tls 'tls\.crt')" >/dev/null
ci diff --values "$file"
expect 'diff shows the renewals' 1 'secret/consul-tls: a new certificate' 'secret/consul-agent: a new certificate' '^no server is restarted'
ci deploy --values "$file" --yes --timeout 10m
expect 'deploy renews' 0 '^HEALTHY' '^renewal +run deploy again from 2'
for name in consul-tls consul-agent; do check "$name lasts a year" lasts_days $name 360; done
check 'all servers present the new one' on_all presents consul-tls
check 'no server has restarted so far' test "$(servers_now)" = "$before"
measured 'a backup and a renewal'

# --------------------------------------------------------------------------------------- a change, its revert

write_file $'aclDefaultPolicy: allow\nconfig: {log_level: debug}'
ci deploy --values "$file" --yes --timeout 20m
expect 'a change' 0 '^HEALTHY'
check 'all servers have its setting' on_all logs_at debug
check 'and are open' without_token
write_file
ci diff --values "$file"
expect 'after the revert, diff names what stays' 1 'log_level' '^  aclDefaultPolicy: allow$'
write_file 'aclDefaultPolicy: deny'
ci deploy --values "$file" --yes --timeout 20m
expect 'the revert, with that key' 0 '^HEALTHY'
check 'the setting is gone' on_all logs_at info
check 'and the servers are closed' is_closed
measured 'a change and its revert'

everything() { kube get statefulset,cronjob,networkpolicy,configmap,service -o json | jq '.items[] | .spec, .data, .metadata.annotations' && servers_now; }
before=$(everything)
ci deploy --values /dev/null --yes
expect 'a file of 0 bytes is refused' 1 'the file is empty'
sed -i '/^networkPolicy:/,/podSelector/d' "$file"
ci deploy --values "$file" --yes
expect 'so is one without the policies that the servers need' 4 'keep networkPolicy in the values'
check 'neither has changed anything' diff <(printf %s "$before") <(everything)
check 'a backup a year later' backup_succeeds later
write_file
sed -i 's/^snapshotSchedule:.*/snapshotSchedule: {remove: true}/' "$file"
ci deploy --values "$file" --yes
expect 'the Role also ends the schedule' 0 'cronjob.batch/consul-snapshot deleted' 'secret/consul-snapshot deleted'
measure_stop

# --------------------------------------------------------------------------------------------- connections

code=0 err='' out=$(judge)
show_last
expect 'the recording has all ways, and they are allowed' 0 'allowed server > server '{8300/TCP,8301/TCP,8301/UDP} \
	'allowed client > server '{8300/TCP,8301/UDP} 'allowed '{server,client}' > client 8301/UDP' 'allowed server > outside 53/UDP' \
	'allowed snapshot > server 8501/TCP' 'allowed client > web 8080/TCP'
check 'no connection of servers, agents and jobs is denied' test -z "$(grep -E '^denied (server|client|snapshot) ' <<<"$out")"
expect 'only the listed client may connect' 0 'allowed web > server '{8501/TCP,8600/UDP} 'allowed web > client 8500/TCP' \
	'denied stranger > server 8501/TCP' 'denied stranger > client 8500/TCP'
out=$(judge '.items |= map(select(.metadata.name == "closed"))')
expect 'without the policies the servers would be apart' 0 'denied server > server 8300/TCP'
