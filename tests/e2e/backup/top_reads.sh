#!/usr/bin/env bash
# `top` finds a client that reads in a tight loop (hashicorp/consul-k8s#60), and does not disturb the busy servers.
# shellcheck disable=SC2016 # the pod expands its own variables
# shellcheck source=tests/e2e/support/top/lib.sh
source "$(dirname "$0")/../support/top/lib.sh"
the_rest_is_long 'top with many reads'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's pods are reached by their addresses" && exit 0; }
src/packaging/deps packages python3-pyte python3-rich || exit 1

new_namespace top-reads
# A busy machine causes elections by itself, so only a timed run uses the default Raft timing.
patient=(--set-config 'performance { raft_multiplier = 10 }')
percent=50 # On a busy machine, the client's rate varies, and top samples only a part of its run.
[ -z "${E2E_TIMED:-}" ] || patient=() percent=5
must_deploy --no-tls "${patient[@]}"
busy=$(answer_of leader)
address=$(kube get pod "$busy" -o 'jsonpath={.status.podIP}')

# This is a stand-in for catalog sync.
kube create deployment consul-sync-catalog --image "$E2E_IMAGE" -- sh -fc 'trap exit TERM
	while :; do
		wget -qO /dev/null $(yes "http://$0:8500/v1/catalog/service/web?tag=private" | head -n 100)
		sleep 0.2
	done' "$address" >/dev/null
check 'a client reads in a loop' kube rollout status deployment/consul-sync-catalog --timeout 5m
on_terminal top
expect 'top names the server, the endpoint and the sender' 0 "^$busy +leader +[0-9]+m " "^Reads: .* received by $busy " \
	'/s +/v1/catalog/service/web +deployment/consul-sync-catalog'
check 'the output fits 80 columns and 25 lines' fits_the_screen
plugin top -n "$namespace" --sample 15s -o json
check 'that server uses the most CPU' json_has ".servers | max_by(.cpuMillicores).name == \"$busy\" and all(.cpuMillicores)"
check 'query strings are not printed' lacks private echo "$out"
kube delete deployment consul-sync-catalog --cascade=foreground >/dev/null

term=$(term_of "$busy")
tests/e2e/support/top/reader.py "$address" 1000 >"$scratch/sent" &
reader=$!
at_exit '[ -z "$reader" ] || kill "$reader"'
code=0
out=$(tests/e2e/support/top/peak_memory.py "$scratch/peak" "$KUBECTL_CONSUL" top -n "$namespace" --sample 60s -o json 2>"$scratch/err") || code=$?
kill "$reader" && wait "$reader"
reader='' sent=$(<"$scratch/sent")
echo "# the client sent $sent reads a second; top counted $(jq '.reads.senders[0].perSecond' <<<"$out") in at most $(<"$scratch/peak") KiB"
check 'the busiest reader is first' json_has '.reads.senders[0].endpoint == "/v1/health/service/web"'
check "its rate is measured within $percent%" json_has ".reads.senders[0].perSecond / $sent - 1 | fabs < $percent / 100"
check 'sampling caused no election' stays "${term:-unknown}" term_of "$busy"
check 'the plugin stayed within 32 MiB' test "$(<"$scratch/peak")" -le 32768
