#!/usr/bin/env bash
# health on a cluster of ours: well, one server killed, two of three down; each way of asking; restricted users.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

new_namespace health
deploy_ours >"$scratch/deploy" 2>&1 || { cat "$scratch/deploy"; exit 1; }

plugin_until 0 health -n "$namespace"
expect 'health of a healthy cluster' 0 '^HEALTHY' '3/3 voters' 'leader consul-[012]' 'tolerates 1 failure'
first_word() { [ "$(printf '%s' "$out" | head -n 1 | cut -d ' ' -f 1)" = HEALTHY ]; }
check 'the first word is the verdict' first_word
plugin_until 0 health -n "$namespace" --via tunnel -o wide
expect 'health --via tunnel' 0 '^HEALTHY' 'tunnel'
plugin_until 0 health -n "$namespace" --via exec -o wide
expect 'health --via exec' 0 '^HEALTHY' 'exec'
plugin_until 0 health -n "$namespace" --members
expect 'health --members' 0 'consul-0 .*alive .*server' 'cluster is healthy'
plugin_until 0 health -n "$namespace" -o json
expect 'health -o json' 0 '"apiVersion": "kubectl-consul/v1"' '"verdict": "HEALTHY"'
plugin health -n "$namespace" --wait --timeout 6m
expect 'health --wait of a healthy cluster' 0 'HEALTHY'

plugin health -n "no-such-namespace-$$"
expect 'health in a namespace that does not exist' 1 'namespaces "no-such-namespace-[0-9]+" not found' 'hint: '

if [ -z "${E2E_KUBECONFIG:-}" ]; then
	role_for exec-only exec
	role_for tunnel-only portforward
	role_for neither log
	plugin_until 0 health -n "$namespace" --kubeconfig "$(tests/lab/lab kubeconfig --as-user exec-only)" -o wide
	expect 'a user who may only exec' 0 '^HEALTHY' ' exec'
	plugin_until 0 health -n "$namespace" --kubeconfig "$(tests/lab/lab kubeconfig --as-user tunnel-only)" -o wide
	expect 'a user who may only port-forward' 0 '^HEALTHY' ' tunnel'
	plugin_until 2 health -n "$namespace" --kubeconfig "$(tests/lab/lab kubeconfig --as-user neither)"
	expect 'a user who may do neither is told what is missing' 2 'pods/(portforward|exec)'
	plugin health -n "$namespace" --kubeconfig "$(tests/lab/lab kubeconfig --as-user nobody)"
	expect 'a user who may do nothing' 1 'Error from server \(Forbidden\)' 'nobody'
fi

# It is back within two seconds, most of the time.
names_victim() {
	crash consul-1 2>/dev/null
	plugin health -n "$namespace" --timeout 10s
	[ "$code" = 3 ] && grep -q 'DEGRADED' <<<"$out" && grep -qE '(CON[0-9]+).*consul-1' <<<"$out"
}
check 'a killed server is named, exit code 3' until_true 60 names_victim
plugin health -n "$namespace" --wait --timeout 6m
expect 'health --wait sees it come back' 0 'HEALTHY'

# With settings that nobody can read, a server that was crashed stays down.
settings=$(kubectl -n "$namespace" get configmap consul-server -o jsonpath='{.data.server\.json}')
set_settings() { # TEXT
	kubectl -n "$namespace" patch configmap consul-server --type merge \
		-p "$(jq -n --arg text "$1" '{data: {"server.json": $text}}')"
}
has_settings() { # POD TEXT; kubelet looks at a pod again when it changes
	kubectl -n "$namespace" annotate pod "$1" --overwrite looked="$SECONDS" >/dev/null
	[ "$(in_pod "$1" cat /consul/config/expect.json)" = "$2" ]
}
set_settings '{' >/dev/null
for pod in consul-1 consul-2; do check "$pod cannot start again" until_true 180 has_settings "$pod" '{'; done
for pod in consul-1 consul-2; do check "$pod is down" until_true 180 crash_until_down "$pod"; done
for via in auto tunnel exec; do
	plugin_until 2 health -n "$namespace" --timeout 30s --via "$via"
	expect "two of three down, --via $via: exit code 2, and the raft plane is still shown" 2 \
		'^CRITICAL' '1/[23] voters' 'CON401 1 voter is alive, 2 are needed' 'consul-0 .* (follower|candidate) .* yes ' 'consul-[12] .* yes '
done
set_settings "$settings" >/dev/null
delete_pods consul-1 consul-2
# Consul's servers can disagree about members for minutes after that.
all_vote() {
	plugin health -n "$namespace"
	[[ $out == *' 3/3 voters '* ]]
}
until_true 360 all_vote || true
expect 'it recovers when they are back' "$code" ' 3/3 voters '
