#!/usr/bin/env bash
# Changes behind a proxy that answers 4% of the requests with status 500, in some cases after a write has taken effect.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'ten rollouts behind an unreliable proxy'

# The same image by its other name changes the pod template, and nothing else.
images=("$E2E_IMAGE" "${E2E_IMAGE#docker.io/}")
[ "${images[0]}" != "${images[1]}" ] || { echo '# skipped: the image has no second name'; exit 0; }

binary=$KUBECTL_CONSUL
flaky() { # ARGUMENT… of the plugin
	KUBECTL_CONSUL=python3 plugin -B tests/e2e/support/flaky.py 4 "$scratch/requests" "$binary" "$@" -n "$namespace"
	echo "# $1: $(grep -vc ^passed "$scratch/requests") of $(wc -l <"$scratch/requests") requests failed"
	cat "$scratch/requests" >>"$scratch/all"
}
servers() { fetch 'pods?labelSelector=app.kubernetes.io/component=server' | jq -r ".items[]$1" | sort -u; } # PATH
has_new_pods() { [ "$(servers .metadata.uid | grep -cvxF "$before")" = 3 ]; }
runs_image() { [ "$(servers '.spec.containers[0].image')" = "$1" ]; }
share_is_near_4_percent() { awk '$1 != "passed" { failed++ } END { exit !(failed > 0.025 * NR && failed < 0.055 * NR) }' "$scratch/all"; }

new_namespace flaky
# Without TLS, the proxy can fail Consul's requests too. A higher raft_multiplier prevents elections on a busy machine.
flaky deploy --image "$E2E_IMAGE" --storage-size 1Gi --no-tls --no-backups --set-config 'performance { raft_multiplier = 4 }'
expect_success 'deploy succeeds' '3/3 voters'
read_token
consul_in consul-0 kv put kept yes >/dev/null

for round in 1 2 3 4 5; do
	flaky upgrade "${images[round % 2]}" --yes
	expect_success "upgrade $round succeeds" '3/3 voters'
	check "upgrade $round changes the image of all servers" runs_image "${images[round % 2]}"

	before=$(servers .metadata.uid)
	flaky restart --yes
	expect_success "restart $round succeeds" '3/3 voters'
	check "restart $round replaces all pods" has_new_pods
done

check 'the data is kept' test "$(consul_in consul-0 kv get kept)" = yes
check 'about 4% of the requests failed' share_is_near_4_percent
check 'reads failed' grep -q '^refused GET /api' "$scratch/all"
check 'tunnels failed' grep -q '^refused GET .*/portforward$' "$scratch/all"
check "Consul's requests failed" grep -qE '^refused [A-Z]+ /v1/' "$scratch/all"
check 'requests failed after the API server had executed them' grep -q '^applied ' "$scratch/all"
