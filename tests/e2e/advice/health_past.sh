#!/usr/bin/env bash
# What health says about recent changes, past trouble and faults that repeat.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"

shows() { ours health && grep -E -- "$1" <<<"$out"; } # PATTERN
has_no_past() { succeeds health -o json && jq -e '.recent == null and .changes == null' <<<"$out"; }
has_rolled_out() { kube rollout status statefulset/consul --timeout 10m && eventually succeeds health; }
guesses_no_overload() { succeeds logs --errors && ! grep 'lacks CPU, or' <<<"$out"; }

# Each attempt takes at most a few seconds, so the gaps between the printed times are the outages.
start_writer() {
	run_application writer 1 <<<'while sleep 1; do timeout 3 consul kv put -http-addr consul:8500 a b >/dev/null 2>&1 && date +%s; done' &&
		eventually last_said writer '^[0-9]'
}

has_short_outages() {
	kube logs deployment/writer | awk 'NR > 1 && $1 - last > most { most = $1 - last } { last = $1 } END { print most; exit most > 30 }'
}

rollout() {
	given apply_foreign 'pod.terminationGracePeriodSeconds = 30'
	given has_rolled_out
	check 'a new cluster has no past' has_no_past
	given sleep 15 # A pod counts as a replacement only if it is clearly younger than its PVC.
	given kube rollout restart statefulset/consul
	check 'the settings that prevent an outage are named' catch shows '^change .*leave_on_terminate.*raft_multiplier'
	check 'the rollout is named' grep '^change .*statefulset/consul .*kubectl-rollout' <<<"$out"

	# The rest of the rollout already has those settings.
	given apply_foreign 'pod.terminationGracePeriodSeconds = 30' '-hcl=leave_on_terminate = true' '-hcl=performance { raft_multiplier = 1 }'
	given has_rolled_out
	check 'the healthy screen points to history' eventually shows '^recent +3 server pods replaced .*history'
	check 'logs does not guess CPU or the network' guesses_no_overload
	check 'the settings end CON508' eventually is_healthy_without CON508
	[ -n "${E2E_TIMED:-}" ] || { echo '# skipped: the outage during a rollout with the advised settings' && return; }
	given start_writer
	given kube rollout restart statefulset/consul
	given has_rolled_out
	check 'the next rollout interrupts writes only briefly' has_short_outages
}

signal_agent() { in_pod flapper sh -c "kill -$1 \$(cat /tmp/pid)"; } # SIGNAL

freeze_once() {
	signal_agent STOP && eventually is_member flapper failed &&
		signal_agent CONT && eventually is_member flapper alive
}

own_restart() {
	given deploy_ours --replicas 1 --no-tls
	given succeeds restart --yes
	check "the plugin's own restart is not trouble" has_no_past
}

agents() {
	local agent="consul agent -data-dir /tmp/data -retry-join consul.$namespace.svc"
	given apply_one ''
	given chart_workload Deployment sync sync-catalog 'container.args = ["sleep", "15"]'
	given chart_workload DaemonSet agent client "container.args = [\"sh\", \"-c\", \"exec $agent\"]"
	given kube rollout status daemonset/agent --timeout 8m
	given kube run flapper --image "$E2E_IMAGE" --command -- sh -c "$agent & echo \$! >/tmp/pid; sleep 86400"
	given eventually is_member flapper alive
	check 'a member that keeps failing is reported while it is alive' eventually eval 'freeze_once && shows "CON323 +flapper"'
	check 'a crash loop is reported while the pod is up' catch shows 'CON323 .*deployment/sync'
	given kube delete deployment sync
	given kube set resources daemonset/agent --requests cpu=1000
	check 'the node without an agent is named' eventually shows 'node .* has no agent'
	check 'the change and the reason are named' grep -z 'change  *daemonset/agent .*kubectl-set.*Insufficient' <<<"$out"
}

[ $# -gt 0 ] || set -- rollout own_restart agents
run_parts "$@"
