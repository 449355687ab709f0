#!/usr/bin/env bash
# The recommended chart values on one server with client agents, with Helm 4. The chart is a stand-in.
# shellcheck source=tests/e2e/support/helm/values.sh
source "$(dirname "$0")/../support/helm/values.sh"

agents() { kube get pods -l component=client -o "jsonpath={.items[*].$1}"; } # FIELD
agents_are_ready() { kube rollout status daemonset m-consul-client --timeout 10m; }
agent_api() { curl -fsSk -m 20 -H "X-Consul-Token: $token" "${@:2}" "https://$(agents status.podIP):8501/v1/$1"; } # PATH [OPTION…]
has_one_agent() { [ "$(agents spec.nodeName)" = "$agent_node" ]; }

new_namespace values-one
install_with --set server.replicas=1,client.enabled=true,server.ports.serflan.port=8304
check 'the agents start' agents_are_ready
before=$(agents metadata.uid)
hold_settings 1
check 'no agent has restarted' test "${before:?}" = "$(agents metadata.uid)"

kc scale 3 --dry-run
expect 'scale warns that server.replicas replaces the agents' 4 'replaces all client agent pods'

# ---------------------------------------------------------------------------------------------- a machine

write_machine
expect 'client machine names the conflict' 0 client.affinity "node $(node_of "$servers-0")"
check 'and does not advise exposing the server yet' does_not_say exposeGossipAndRPCPorts
check "every join address has the server's port" jq -e '[.retry_join[] | split(":")[1]] | unique | length == 1' "$written/agent.json"
check 'Helm holds back the host ports anyway' set_values server.exposeGossipAndRPCPorts=true
kc restart --yes --timeout 3m
expect 'restart refuses to stop the only server' 4 'm-consul-client-.* uses host port'
check 'Helm removes them again' set_values server.exposeGossipAndRPCPorts=false

agent_node=$(agents spec.nodeName | xargs -n 1 | grep -vx "$(node_of "$servers-0")" | tail -n 1)
check "Helm keeps the agents off the server's node" set_text "client.affinity=nodeAffinity:
  requiredDuringSchedulingIgnoredDuringExecution:
    nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [$agent_node]}]}]"
check 'one agent remains' eval 'agents_are_ready && until_true 300 has_one_agent'
write_machine
for step in 1 2 3; do check "client machine, step $step" paste "$(step_of "$step")"; done
has_settings
check 'health warns about the addresses of the agents' until_true 120 now_says CON657 health
kc client machine vm1 "$written" --overwrite --dry-run
check 'the printed command exposes the agents' eval 'follow_advice && agents_are_ready'
check 'the agent can write' until_true 300 agent_api kv/exposed -X PUT
connect_machine 3
kc_until 0 health
check 'the warning is gone' does_not_say CON657

# ------------------------------------------------------------------------------------------ agents' values

before=$(agents metadata.uid)
port=$(kube get pod "$servers-0" -o 'jsonpath={.spec.containers[0].ports[?(@.name=="serflan-tcp")].containerPort}')
check "Helm changes the agents' template with OnDelete" set_values "client.updateStrategy=type: OnDelete,\
client.join={$servers.$namespace.svc:$port},client.dataDirectoryHostPath=/tmp/$namespace,\
client.annotations=example.org/mark: new,global.image=$other_image,server.image="
check 'the agent keeps running' test "${before:?}" = "$(agents metadata.uid)"
kc restart --agents --yes --timeout 8m
expect 'restart --agents replaces it' 0
check 'it has the image and the annotation' all_pods client '.metadata.annotations["example.org/mark"] and .spec.containers[0].image == $image'
check 'a service registers' agent_api agent/service/register -X PUT -d '{"Name": "kept"}'
delete_pods -l component=client
check 'the next agent pod has the service from the host path' until_true 300 agent_api agent/service/kept
kc scale 3 --dry-run
check 'with client.join, scale has no warning about the agents' does_not_say 'client agent pods'
