#!/usr/bin/env bash
# Between the user and the API server: a load balancer that closes idle connections, a slow reader, and a slow login.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'an idle load balancer, a slow reader and a slow login'

new_namespace slow-ways
must_deploy
kubectl config view --minify --flatten -o json >"$scratch/config"

address=$(jq -r '.clusters[0].cluster.server | sub("^https://"; "")' "$scratch/config")
exec {balancer}< <(exec python3 "$(dirname "$0")/../support/balancer.py" "$address" 12)
balancer_pid=$!
read -r port <&"$balancer"
plugin exec -n "$namespace" --server "https://127.0.0.1:$port" --tls-server-name "${address%:*}" \
	lock idle 'sleep 20; echo still here'
expect 'a command that is silent for longer than the balancer waits is not cut off' 0 '^still here$'
kill "$balancer_pid"

# The server has closed long before the reader has all.
count_slowly() {
	python3 -c 'import sys, time
print(sum(time.sleep(0.1) or len(part) for part in iter(lambda: sys.stdin.buffer.read(65536), b"")))'
}
long_output() { "$KUBECTL_CONSUL" exec -n "$namespace" lock long 'head -c 16000000 /dev/zero' | count_slowly | grep -x 16000000; }
check 'a slow reader gets all of a long output' long_output

# The first token lasts 15 s. The second login takes 30 s, longer than a request or the Lease may.
kube create serviceaccount operator >/dev/null
kube create role all --verb='*' --resource='*.*' >/dev/null
kube create rolebinding all --role all --serviceaccount "$namespace:operator" >/dev/null
cat >"$scratch/login" <<END
#!/bin/sh
life=15
echo >>"$scratch/logins"
if [ "\$(wc -l <"$scratch/logins")" -gt 1 ]; then sleep 30; life=3600; fi
echo '{"kind": "ExecCredential", "apiVersion": "client.authentication.k8s.io/v1beta1", "status": {
  "token": "$(kube create token operator)", "expirationTimestamp": "'\$(date -u -d "+\$life sec" +%FT%TZ)'"}}'
END
chmod +x "$scratch/login"
jq --arg login "$scratch/login" '.users[0].user = {exec: {apiVersion: "client.authentication.k8s.io/v1beta1", command: $login}}' \
	"$scratch/config" >"$scratch/slow"
before=$(kube get pods -o jsonpath='{.items[*].metadata.uid}') || exit 1
plugin restart -n "$namespace" --yes --kubeconfig "$scratch/slow"
expect 'restart waits for the login' 0 'HEALTHY'
check 'all servers are replaced' lacks "${before// /|}" kube get pods -o jsonpath='{.items[*].metadata.uid}'
check 'the user logs in again only once' test "$(wc -l <"$scratch/logins")" = 2
check 'all three servers vote' exactly 3
