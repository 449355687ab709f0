#!/usr/bin/env bash
# The recommended chart values on three servers, with Helm 3. The chart is a stand-in. The lab has no fourth node for an agent.
# shellcheck source=tests/e2e/support/helm/values.sh
source "$(dirname "$0")/../support/helm/values.sh"

major=3
new_namespace values-three
install_with --set server.replicas=1,server.bootstrapExpect=1,server.disruptionBudget.enabled=false \
	--set-literal 'server.affinity=podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
  {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {component: server}}}]}'

kc scale 3 --dry-run
check 'the command that scale prints adds two servers' paste "$(grep -o 'helm upgrade .*server.replicas=3.*' <<<"$err")"
check 'all three vote' until_true 300 now_says '^HEALTHY .*3/3 voters' health
check 'CON504: the printed command adds a budget' paste "$(grep -o 'helm upgrade .*disruptionBudget.*' <<<"$out")"
check 'Helm makes the budget block' set_values server.disruptionBudget.maxUnavailable=0
until_true 120 now_says 'helm upgrade .*maxUnavailable' health
check 'CON505: the printed command changes it' paste "$(grep -o 'helm upgrade .*maxUnavailable.*' <<<"$out")"
check 'the budget allows one eviction' kube wait "pdb/$servers" --for 'jsonpath={.status.disruptionsAllowed}=1' --timeout 5m

# ---------------------------------------------------------------------------------------------- a machine

add_udp_ports() {
	kube patch statefulset "$servers" --type json -p "$(set_json | jq '[.spec.template.spec.containers[0].ports | to_entries[] |
		select(.value.name | test("^serf.an-udp$")) |
		{op: "add", path: "/spec/template/spec/containers/0/ports/\(.key)/hostPort", value: .value.containerPort}]')"
}

hold_settings 3
write_machine
expect 'client machine warns about Helm 3' 0 'omits the UDP host ports'
check 'client machine, step 1' paste "$(step_of 1)"
check 'the UDP host ports are added' add_udp_ports
for step in 2 3; do check "client machine, step $step" paste "$(step_of "$step")"; done
has_settings
connect_machine 4

# -------------------------------------------------------------------------------- a limit, without a leader

check 'Helm sets a memory limit that is too low' helm upgrade m hashicorp/consul -n "$namespace" --reuse-values --no-hooks \
	--set server.resources.limits.memory=100Mi,startMemory=120M
delete_pods -l component=server --grace-period=1
until_true 300 all_pods server '.status.containerStatuses[0].lastState.terminated.reason == "OOMKilled"'
check 'health advises a higher limit' until_true 120 now_says 'helm upgrade .*limits.memory.*delete pod' health
check 'that command does not wait for a leader' paste "$(grep -om 1 'helm upgrade .*limits.memory.*--wait=false' <<<"$out")"
check 'all three vote again' until_true 300 now_says '^HEALTHY .*3/3 voters' health
