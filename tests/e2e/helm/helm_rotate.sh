#!/usr/bin/env bash
# Rotations on the stand-in for HashiCorp's chart, with real Helm, TLS, ACLs and client agents, while a client writes.
# shellcheck source=tests/e2e/support/helm/ca.sh
source "$(dirname "$0")/../support/helm/ca.sh"

gossip_secret=m-consul-gossip-encryption-key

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
		put --cacert "$scratch/ca.pem" "https://$agent:8501/v1/kv/load/agent-$round"
		put --cacert "$scratch/ca.pem" --resolve "consul.example.org:8501:$server" \
			"https://consul.example.org:8501/v1/kv/load/server-$round"
		sleep 0.1
	done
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

remember() { old_key=$(answer_of ring) old_certificate=$(stored_certificate); }
both_are_new() { # WHEN
	check "$1: the keyring has only the Secret's key" test "$(answer_of ring)" = "$(secret_of "$gossip_secret" key)"
	check "$1: the key is new" test "$(answer_of ring)" != "${old_key:?}"
	check "$1: the certificate is new" test "$(stored_certificate)" != "${old_certificate:?}"
	check "$1: all servers present it" all_present_the_stored_certificate
	check "$1: it has the same names" diff <(echo "${names:?}") <(stored_names)
}

remember
kc rotate certs gossip-key
expect 'both rotations' 0 'no server was restarted'
both_are_new 'after one run'

remember
check 'rotate gossip-key is interrupted' until_true 300 interrupt 'new key is installed' certs gossip-key
check 'its hint omits the finished part' grep 'kubectl consul rotate gossip-key' "$scratch/interrupted"
check 'the keyring has two keys' test "$(answer_of ring | wc -l)" = 2
kc health
check 'the command that health prints resumes it' paste "$(grep -o 'kubectl consul rotate gossip-key.*' <<<"$out")"
check 'rotate certs is interrupted' until_true 300 interrupt 'has a new certificate' certs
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

# ---------------------------------------------------------------------------------- a new CA, and new pods

replace_ca
check 'the upgrade keeps the new gossip key' test "$(answer_of ring)" = "$(secret_of "$gossip_secret" key)"
# Without its data, the server has only the Secret's gossip key.
kc replace "$servers-1" --yes --timeout 10m
expect 'a server is replaced' 0
new_agent_joins
kc_until 0 health
expect 'the cluster is healthy' 0 '3/3 voters'
