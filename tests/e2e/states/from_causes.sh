#!/usr/bin/env bash
# Applications that fail although Consul logs little or nothing. `health` or `health --from` names each fault, and the
# printed command or the cure's paragraph makes the application work.
# shellcheck source=tests/e2e/lib.sh disable=SC2016
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/evidence/lib.sh
source "$(dirname "$0")/../support/evidence/lib.sh"
the_rest_is_long 'faults that Consul does not log'

anonymous=00000000-0000-0000-0000-000000000002
last_logged() { kube logs "deployment/$1" --tail 1 | grep -- "$2"; } # NAME PATTERN
clients_exit() { plugin health -n "$namespace" --fail-on=clients && [ "$code" = "$1" ]; }
from_cure() { # CURE PATTERN SED: runs the line of the cure that matches
	run_printed "$("$KUBECTL_CONSUL" explain "$1" | grep -- "$2" | sed -e "$3" -e "s/ -- / -n $namespace -- /")"
}
allow_anonymous() { cli acl token update -id $anonymous -policy-name "$1"; }
direct='set("CONSUL_HTTP_ADDR"; "\($servers):8500")'

new_namespace from-causes
must_deploy --replicas 1 --acls --no-tls
read_token
plugin client app leader -n "$namespace" --key-prefix jobs/

start_all() {
	cli kv put shop/key value && cli acl policy create -name public -rules 'key_prefix "shop/" { policy = "read" }' &&
		cli acl policy create -name other -rules 'node_prefix "" { policy = "read" } agent_prefix "" { policy = "read" }' &&
		allow_anonymous public && start shop "$direct" <<<'while sleep 3; do consul kv get shop/key; done' &&
		start broken "$direct" <<<'while sleep 8; do fetch-settings; done' &&
		start leader 'uses("leader")' <<-'END' && until_true 300 last_logged shop value
			put() { printf 'PUT %s HTTP/1.0\r\nX-Consul-Token: %s\r\n\r\n' "$1" "$CONSUL_HTTP_TOKEN" | { cat; sleep 1; } |
				nc $(echo "${CONSUL_HTTP_ADDR#http://}" | tr : ' ') | tail -n 1; }
			until session=$(put /v1/session/create | cut -d '"' -f 4) && [ -n "$session" ]; do sleep 3; done
			while sleep 2; do echo "leading: $(put "/v1/kv/jobs/leader?acquire=$session")"; done
		END
}
check 'the workloads are created' start_all

# ------------------------------------------------------------------------------------------ the anonymous token
allow_anonymous other >/dev/null
check 'one denied pod fails --fail-on=clients' until_true 300 clients_exit 3
expect 'health names the workload and the first error' 3 'CON605 requests from deployment/shop' 'have failed (at least )?since'
expect_soon '--from names the anonymous token and the finding' shop 3 '^token +failed .*anonymous token lacks' 'CON605'
check "the cure's command runs" from_cure app-anonymous 'token update' s/POLICY/public/
check 'the attached policy lets the application read' until_true 120 last_logged shop value
check 'a denial that has ended is no fault' until_true 300 clients_exit 0
allow_anonymous other >/dev/null
expect_soon 'the denials return' shop 3 '^token +failed'
check 'the advice for the anonymous token runs' eval 'run_printed "$(advice shop token)" && settle deployment/shop'
check 'the application reads with its own token' until_true 120 last_logged shop value

# ------------------------------------------------------------------------------------------------- no request
expect_soon 'an unknown error is not OK' broken 2 '^pod +warning' 'fetch-settings: not found'

# ----------------------------------------------------------------------------------------------------- a lock
check 'the first pod gets the lock' until_true 300 last_logged leader true
expect_soon 'the holder of a lock is OK' leader 0 '^OK'
check 'the holder is replaced' eval 'kube rollout restart deployment/leader && settle deployment/leader'
expect_soon 'the orphaned session is named' leader 3 '^pod +failed +no pod gets the lock jobs/leader' 'no TTL'
check 'the command for the lock runs' from_cure app-lock-held 'kv delete' 's,KEY,jobs/leader,'
check 'the new pod gets the lock' until_true 120 last_logged leader true
kube delete deployment leader broken shop >/dev/null

# ---------------------------------------------------------------------------------------- metrics and listeners
start scraper "$direct" <<<'while sleep 2; do wget -qO- "http://$CONSUL_HTTP_ADDR/v1/agent/metrics?format=prometheus" | wc -l; done' >/dev/null
start proxy 'set("CONSUL_ADDRESSES"; $servers) | set("CONSUL_USE_TLS"; "false")' <<<'while sleep 2; do nc -w 1 "$CONSUL_ADDRESSES" 8502 </dev/null >/dev/null; echo "status $?"; done' >/dev/null
expect_soon "empty metrics get Consul's reason" scraper 3 '^pod +failed .*no metrics' 'Prometheus is not enabled'
expect_soon 'a closed port is translated' proxy 3 'ports.grpc\), which is disabled' 'explain listener-disabled'
plugin deploy -n "$namespace" --metrics --mesh --yes --timeout 9m
expect 'the options of both cures are applied' 0
check 'the scraper gets metrics' until_true 120 last_logged scraper '^[1-9]'
check 'the proxy connects' until_true 120 last_logged proxy 'status 0'
drop_namespace

# ------------------------------------------------------------------------------------------------ a host port
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab lets a test change a node's rules" && exit 0; }
port=21619
# The rule stands in for a network plugin without portmap. It skips the mapping of this one port.
skip_mapping() { # -I or -D
	local node chain
	for node in $(kubectl get nodes -o 'jsonpath={.items[*].metadata.name}'); do
		for chain in PREROUTING OUTPUT; do
			lab_node "$node" exec iptables -w -t nat "$1" "$chain" -p tcp --dport $port -j ACCEPT || return
		done
	done
}
new_namespace from-hops
token=
must_deploy --replicas 1 --no-tls
cli kv put shop/key value >/dev/null
# Host ports are exclusive on a node, so the test uses its own.
start_agents() {
	"$KUBECTL_CONSUL" client agent -n "$namespace" | kube apply -f - &&
		kube patch daemonset consul-agent -p "$(jq -n --argjson port $port '{spec: {template: {spec: {containers:
			[{name: "consul", ports: [{containerPort: 8500, hostPort: $port}]}]}}}}')" && settle daemonset/consul-agent
}
check 'the agents start' start_agents
check 'the nodes ignore the host port' skip_mapping -I
at_exit 'skip_mapping -D 2>/dev/null'
start shop 'app.env += [{name: "HOST_IP", valueFrom: {fieldRef: {fieldPath: "status.hostIP"}}}] |
	set("CONSUL_HTTP_ADDR"; "$(HOST_IP):'$port'")' <<<'while sleep 8; do consul kv get shop/key; done' >/dev/null
expect_soon 'the host port is named' shop 3 '^address +failed .*through the host port' "pod's address [0-9.:]+: connected" 'explain host-port-unmapped'
check 'the nodes map the host port' skip_mapping -D
check 'the application reaches its agent' until_true 120 last_logged shop value
expect_soon 'the application is OK' shop 0 '^OK'
