#!/usr/bin/env bash
# Client agents join a cluster with TLS and ACLs, by what `client agent` prints, and register a service: with a
# certificate of their own; and (E2E_LONG) with the service mesh on, with those that the servers give them. Then the servers have
# what consul-dataplane and HashiCorp's chart are told of.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

nodes() { kubectl get nodes -l '!node-role.kubernetes.io/control-plane' --no-headers | wc -l; }
agents_are_ready() {
	[ "$(kubectl -n "$namespace" get daemonset consul-agent -o jsonpath='{.status.numberReady}')" = "$(nodes)" ]
}
clients_alive() { consul_in consul-0 members | grep -c 'alive .*client'; }
all_joined() { [ "$(clients_alive)" = "$(nodes)" ]; }
agent_pod() { kubectl -n "$namespace" get pods -l app.kubernetes.io/name=consul-agent -o jsonpath='{.items[0].metadata.name}'; }
registers() { consul_in "$(agent_pod)" services register -name "$1" -port 80; }
in_catalog() { consul_in consul-1 catalog services | grep -x "$1"; }

join_agents() { # HOW SERVICE
	plugin client agent -n "$namespace"
	expect "$1: the manifest" 0 '^kind: DaemonSet$' '^# This manifest runs a Consul client agent on each node'
	check "$1: has no secret" eval '! grep -E "PRIVATE KEY|[0-9a-f]{8}-[0-9a-f]{4}-" "$scratch/out"'
	check "$1: is applied" kubectl apply -f "$scratch/out"
	check "$1: the agents are rolled out" kubectl -n "$namespace" rollout status daemonset consul-agent --timeout=120s
	check "$1: all of them are ready" until_true 120 agents_are_ready
	check "$1: and alive in the cluster" until_true 60 all_joined
	check "$1: a service is registered" until_true 30 registers "$2"
	check "$1: the servers know it" until_true 30 in_catalog "$2"
}

new_namespace clients
deploy_ours --acls >"$scratch/deploy" 2>&1 || { cat "$scratch/deploy"; exit 1; }
read_token
join_agents 'with a certificate' web
plugin_until 0 health -n "$namespace"
expect 'health does not take them for servers' 0 '^HEALTHY' '3/3 voters'
plugin deploy -n "$namespace" --print-client helm
expect 'without the mesh there are no values for the chart' 4 'no gRPC port' 'deploy --mesh'

the_rest_is_long 'the service mesh'
plugin deploy -n "$namespace" --mesh --timeout 9m
expect 'deploy --mesh' 0 'HEALTHY' '3/3 voters'
join_agents 'with the mesh' api

# What the chart and consul-dataplane do first: verify the servers at these addresses, and use the token.
plugin deploy -n "$namespace" --print-client helm
expect 'the values for the chart' 0 "consul.$namespace.svc" 'grpcPort: 8503' 'tlsServerName: server.dc1.consul'
plugin deploy -n "$namespace" --print-client dataplane
expect 'the settings for consul-dataplane' 0 'DP_CONSUL_GRPC_PORT' 'name: consul-dataplane'
for kind in agent dataplane helm; do
	plugin client "$kind" -n "$namespace"
	check "client $kind is deploy --print-client $kind" diff "$scratch/out" \
		<("$KUBECTL_CONSUL" deploy -n "$namespace" --print-client "$kind" || echo failed)
done
if [ -z "${E2E_KUBECONFIG:-}" ]; then
	secret_of consul-tls 'ca\.crt' >"$scratch/ca.crt"
	address=$(kubectl -n "$namespace" get pod consul-0 -o jsonpath='{.status.podIP}')
	grpc_is_verified() {
		openssl s_client -connect "$address:8503" -servername server.dc1.consul -verify_hostname server.dc1.consul \
			-CAfile "$scratch/ca.crt" -verify_return_error -alpn h2 </dev/null
	}
	check 'the gRPC port presents a certificate of the authority' grpc_is_verified
fi
token=$(secret_of consul-dataplane token)
check "consul-dataplane's token is known" consul_in consul-0 acl token read -self
