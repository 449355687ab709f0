#!/usr/bin/env bash
# `client app`, `dns` and `prometheus` on a release with TLS and ACLs: they work, and change nothing that Helm owns.
# shellcheck source=tests/e2e/helm/lib.sh
source "$(dirname "$0")/helm/lib.sh"
# shellcheck source=tests/e2e/client/lib.sh
source "$(dirname "$0")/client/lib.sh"

new_namespace helm-client
install_release --set global.tls.enabled=true,dns.enabled=true,telemetry=true
expect 'the release is healthy' 0 '^HEALTHY'
owned() {
	as_owned && pod_uids &&
		kubectl -n "$namespace" get secrets,configmaps,services -o jsonpath='{.items[*].metadata.resourceVersion}' &&
		consul_in "$servers-0" acl token read -id 00000000-0000-0000-0000-000000000002
}
owned >"$scratch/before"

client app web --to-namespace "$users"
expect 'client app' 0 "secret/$servers-app-web created"
check 'a pod starts with what was printed' start_app "$scratch/out"
check 'it registers its service' app consul services register -name web -address 192.0.2.7 -port 80
check 'and writes no key' fails_with 'Permission denied' app consul kv put private no

client dns
expect "client dns leaves the chart's ACLs" 0 'already resolves .*, so the ACLs were not changed'
check 'CoreDNS starts with the printed block' start_coredns "$scratch/out"
check 'web.service.consul resolves' until_true 120 resolves web 192.0.2.7

client prometheus --format rules
cp "$scratch/out" "$scratch/rules.yml"
client prometheus --to-namespace "$users" --format scrape-config
expect 'client prometheus' 0 'ACL token created'
check 'Prometheus starts with what was printed' start_prometheus "$scratch/out" "$scratch/rules.yml"
check 'it scrapes all servers' until_true 300 has_value 'count(up == 1)' 3
check 'and sees the leader' until_true 120 has_value 'sum(consul_server_isLeader)' 1

check 'all of the release is as it was' diff "$scratch/before" <(owned)
