#!/usr/bin/env bash
# health on a cluster of ours: healthy, with restricted users, and with two of three servers down by each way of asking.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

new_namespace health
must_deploy

plugin_until 0 health -n "$namespace"
expect 'health of a healthy cluster' 0 '^HEALTHY' '3/3 voters' 'leader consul-[012]' 'tolerates 1 failure'
plugin_until 0 health -n "$namespace" --members
expect 'health --members' 0 'consul-0 .*alive .*server'
plugin health -n "$namespace" -o json
expect 'health -o json' 0
check 'the JSON has the verdict and the servers' jq -e '
	.apiVersion == "kubectl-consul/v1" and .verdict == "HEALTHY" and [.servers[].name] == ["consul-0", "consul-1", "consul-2"]' <(echo "${out:-null}")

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

the_rest_is_long 'two of three servers down'

# With settings that nobody can read, a server that was crashed stays down.
settings=$(kube get configmap consul-server -o jsonpath='{.data.server\.json}')
set_settings() { # TEXT
	kube patch configmap consul-server --type merge \
		-p "$(jq -n --arg text "$1" '{data: {"server.json": $text}}')"
}
has_settings() { # POD TEXT; kubelet looks at a pod again when it changes
	kube annotate pod "$1" --overwrite looked="$SECONDS" >/dev/null
	[ "$(in_pod "$1" cat /consul/config/expect.json)" = "$2" ]
}
set_settings '{' >/dev/null
for pod in consul-1 consul-2; do check "$pod cannot start again" until_true 180 has_settings "$pod" '{'; done
for pod in consul-1 consul-2; do check "$pod is down" until_true 180 crash_until_down "$pod"; done
for via in auto tunnel exec; do
	plugin_until 2 health -n "$namespace" --timeout 30s --via "$via"
	expect "two of three down, --via $via: exit code 2, and the raft plane is still shown" 2 \
		'^CRITICAL' '1/[23] voters' 'CON401 1 voter' 'consul-0 .* (follower|candidate) .* yes ' 'consul-[12] .* yes '
done
set_settings "$settings" >/dev/null
delete_pods consul-1 consul-2
# Consul's servers can disagree about members for minutes after that.
all_vote() {
	plugin health -n "$namespace"
	[[ $out == *' 3/3 voters '* ]]
}
if until_true 360 all_vote; then ok 'it recovers when they are back'; else not_ok 'it recovers when they are back' && show_last; fi
