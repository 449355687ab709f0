#!/usr/bin/env bash
# A release with HTTPS only, ACLs and a gossip key: every command with no option but -n, and the ways that `rotate` prints.
# shellcheck source=tests/e2e/helm/lib.sh
source "$(dirname "$0")/helm/lib.sh"

the_rest_is_long 'a release with TLS'

new_namespace helm-tls
install_release --set global.tls.enabled=true,global.gossipEncryption.autoGenerate=true
expect 'health reaches the servers' 0 '^HEALTHY' '3/3 voters' 'days left'
every_command_finds

fingerprint() { openssl x509 -noout -fingerprint; }
of_secret() { secret_of "$servers-cert" 'tls\.crt' | fingerprint; }
all_present() { # FINGERPRINT
	local address
	for address in $(kubectl -n "$namespace" get pods -l component=server -o jsonpath='{.items[*].status.podIP}'); do
		[ "$(openssl s_client -connect "$address:8501" </dev/null 2>/dev/null | fingerprint)" = "$1" ] || return 1
	done
}

before=$(of_secret)
kc rotate certs
way=$err
for step in 1 2; do check "rotate certs, step $step" paste "$(step_of "$step")"; done
check 'the Secret has another certificate' test "$(of_secret)" != "$before"
[ -n "${E2E_KUBECONFIG:-}" ] || check 'all servers present it' all_present "$(of_secret)"

ring() { consul_in "$servers-0" keyring -list | awk '$1 ~ /=$/ { print $1 }' | sort -u; }
old_key=$(ring)
kc rotate gossip-key
way=$err
new_key=$(paste "$(step_of 1)" | grep -oE '[A-Za-z0-9+/]{43}=')
way=${way//NEW-KEY/$new_key}
way=${way//OLD-KEY/$old_key}
for step in 2 3; do check "rotate gossip-key, step $step" paste "$(step_of "$step")"; done
kubectl -n "$namespace" patch secret m-consul-gossip-encryption-key -p "{\"stringData\":{\"key\":\"$new_key\"}}" >/dev/null
check 'rotate gossip-key, step 5' paste "$(step_of 5)"
check 'the ring has only the new key' test "$(ring)" = "$new_key"

kc scale 4 --force --yes --timeout 8m
expect 'a new server joins with both' 0 'has 4 servers, all voting'
kc scale 3 --yes --timeout 8m
expect 'and leaves' 0 'has 3 servers, all voting'
kc snapshot restore "$scratch/saved.snap" --yes --timeout 8m
expect 'snapshot restore' 0
kc failover --yes --timeout 8m
expect 'failover' 0
kc report "$scratch/report.tar.gz"
expect 'report' 0
kc_until 0 health
expect 'healthy after all that' 0 '^HEALTHY'
check 'with no word of the owner' lacks 'CON523|CON54[2-5]'
