#!/usr/bin/env bash
# Rotations on the stand-in for HashiCorp's chart, with real Helm, TLS, ACLs and client agents, while a client writes.
# shellcheck source=tests/e2e/support/helm/rotations.sh
source "$(dirname "$0")/../support/helm/rotations.sh"

gossip_secret=m-consul-gossip-encryption-key
agents_are_ready() { kube rollout status daemonset m-consul-client --timeout 10m; }
put() { curl -fsS -m 120 -X PUT -H "X-Consul-Token: $token" -d value "$@"; echo; }

all_pods_are_members() {
	local pods
	pods=$({ addresses_of server && addresses_of client; } | xargs -n 1 | sort) &&
		diff <(echo "$pods") <(consul_in "$servers-0" members | awk '$3 == "alive" { sub(/:.*/, "", $2); print $2 }' | sort)
}

all_agents_write() {
	local addresses address
	addresses=$(addresses_of client) || return
	for address in $addresses; do [ "$(put "http://$address:8500/v1/kv/agent")" = true ] || return; done
}

new_namespace helm-rotate
install_release --set global.tls.enabled=true,global.gossipEncryption.autoGenerate=true \
	--set 'global.tls.serverAdditionalDNSSANs={consul.example.org},global.tls.serverAdditionalIPSANs={192.0.2.9}'
kc client agent
expect 'client agent refers to the values' 4 'set client.enabled=true'
check 'Helm adds the agents' set_values client.enabled=true
check 'the agents start' agents_are_ready
check 'all pods are members' until_true 300 all_pods_are_members

kc health
expect 'health reports the certificate from the upgrade' 0 CON529 'next +kubectl consul rotate certs'
check 'its advice succeeds' paste "$(grep -o 'kubectl consul rotate certs.*' <<<"$out")"
check 'and all servers load the certificate' all_present_the_stored_certificate

# ------------------------------------------------------------------------------------ rotations under load

# Each round writes through an agent, and over a new TLS connection to a server. No write is repeated.
keep_writing() {
	local agent server round=0
	read -r agent _ < <(addresses_of client)
	read -r server _ < <(addresses_of server)
	while [ -e "$scratch/writing" ]; do
		round=$((round + 1))
		put "http://$agent:8500/v1/kv/load/agent-$round"
		put --cacert "$scratch/ca.pem" --resolve "consul.example.org:8501:$server" \
			"https://consul.example.org:8501/v1/kv/load/server-$round"
		sleep 0.1
	done
}

# Stops the rotation when it reports LINE. Fails if the rotation finished before the signal arrived.
interrupt() { # WHAT LINE
	local pid line
	rm -f "$scratch/lines" && mkfifo "$scratch/lines"
	"$KUBECTL_CONSUL" rotate "$1" -n "$namespace" >"$scratch/lines" 2>&1 &
	pid=$!
	while read -r line; do [[ $line != *"$2"* ]] || kill "$pid"; done <"$scratch/lines"
	wait "$pid"
	[ $? -gt 128 ]
}

secret_of m-consul-ca-cert 'tls\.crt' >"$scratch/ca.pem"
processes=$(server_processes) owned=$(as_owned) names=$(stored_names) versions=$(secret_versions)
kc rotate certs gossip-key --dry-run
expect 'a dry run' 0 'would get a new certificate' 'new gossip key'
check 'writes no Secret' test "${versions:?}" = "$(secret_versions)"

touch "$scratch/writing"
keep_writing >"$scratch/writes" 2>&1 &
client_pid=$!
until_true 300 test -s "$scratch/writes"

remember() { old_key=$(ring) old_certificate=$(stored_certificate); }
both_are_new() { # WHEN
	check "$1: the keyring has only the Secret's key" test "$(ring)" = "$(secret_of "$gossip_secret" key)"
	check "$1: the key is new" test "$(ring)" != "${old_key:?}"
	check "$1: the certificate is new" test "$(stored_certificate)" != "${old_certificate:?}"
	check "$1: all servers present it" all_present_the_stored_certificate
	check "$1: it has the same names" diff <(echo "${names:?}") <(stored_names)
}

remember
kc rotate certs gossip-key
expect 'both rotations' 0 'no server was restarted'
both_are_new 'after one run'

remember
check 'rotate gossip-key is interrupted' until_true 300 interrupt gossip-key 'new key is installed'
check 'the keyring has two keys' test "$(ring | wc -l)" = 2
kc health
check 'the command that health prints resumes it' paste "$(grep -o 'kubectl consul rotate gossip-key.*' <<<"$out")"
check 'rotate certs is interrupted' until_true 300 interrupt certs 'has a new certificate'
pending=$(stored_certificate)
kc rotate certs
expect 'the same command resumes it' 0 'only loaded the certificate'
check 'without another certificate' test "${pending:?}" = "$(stored_certificate)"
both_are_new 'after the interruptions'

rm "$scratch/writing"
wait "$client_pid"
echo "#   $(grep -c '^true$' "$scratch/writes") writes succeeded"
check 'no write failed' diff <(echo true) <(sort -u "$scratch/writes" | grep .)
check 'all writes are stored' test "$(consul_in "$servers-0" kv get -keys load/ | wc -l)" = "$(grep -c true "$scratch/writes")"
check 'no server restarted' test "${processes:?}" = "$(server_processes)"
check 'the StatefulSet is as Helm left it' diff <(echo "${owned:?}") <(as_owned)

# ------------------------------------------------------------------------------------------------ new pods

check 'helm upgrade succeeds' set_values server.logLevel=info
check 'and keeps the new gossip key' test "$(ring)" = "$(secret_of "$gossip_secret" key)"
# Without its data, the server has only the Secret's gossip key.
kc replace "$servers-1" --yes --timeout 10m
expect 'a server is replaced' 0
delete_pods "$(kube get pods -l component=client -o jsonpath='{.items[0].metadata.name}')"
check 'an agent is replaced' agents_are_ready
check 'both rejoin' until_true 300 all_pods_are_members
check 'all agents can write' until_true 300 all_agents_write
kc_until 0 health
expect 'the cluster is healthy' 0 '3/3 voters'

# ------------------------------------------------------------------------------------------------ a new CA

kc rotate ca
expect 'rotate ca names the Secrets' 4 'patch secret m-consul-ca-cert' 'patch secret m-consul-ca-key' 'restart --agents'
follow_ca_steps true
check 'all agents can write with the new CA' until_true 300 all_agents_write
check 'helm upgrade accepts the new CA' set_values server.logLevel=info
check 'and signs with it' openssl verify -CAfile "$scratch/steps/new-ca.pem" <(stored_certificate)
