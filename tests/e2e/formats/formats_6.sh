#!/usr/bin/env bash
# A cluster of format 6, which commit 998cf7e5 creates: node addresses, machines, the UI's Ingress, and the
# field manager of the plugin's state.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/formats/lib.sh
source "$(dirname "$0")/../support/formats/lib.sh"

the_rest_is_long 'format 6'
use_release 998cf7e5 || exit 0
size=1

ingress() { kube get ingress consul-ui -o json | jq -S '[.metadata.annotations, .spec]'; }
machines() { kube get configmap consul-machines -o json | jq -eS .data; }
voters_are_at_nodes() { is_still "$(pod_field consul-0 .status.hostIP):17300" voter_addresses; }
voter_addresses() { consul_in consul-0 operator raft list-peers | awk '$5 == "true" { print $3 }' | sort; }
keeps_its_additions() { # WHEN
	check "$form: the voters are at their nodes $1" until_true 120 voters_are_at_nodes
	check "$form: the Ingress is the same $1" is_still "$ingress" ingress
	check "$form: the machine's record is the same $1" is_still "$machines" machines
}

# No agent runs for the machine.
format_6_values 17300 >"$file"
release_creates nodes --values "$file"
check "$form: a machine is added" "$released" client machine vm1 "$scratch/vm1" -n "$namespace"
remember
ingress=$(ingress) machines=$(machines)

renders_same_template
stays_unchanged --values "$file"
keeps_its_additions 'after deploy'

is_adopted
keeps_its_additions 'after the adoption'
takes_values

# ------------------------------------------------------------------------------------------------- the machine

machine_token() { token=$(jq -er .acl.tokens.agent "$scratch/vm1/agent-secrets.json") consul_in consul-0 acl token read -self; }

plugin client machine vm1 "$scratch/renewed" -n "$namespace"
expect "$form: the machine's files are written again" 0
check "$form: the machine keeps its token and its gossip key" cmp "$scratch"/{vm1,renewed}/agent-secrets.json
check "$form: that token is valid" until_true 120 machine_token
plugin client machine vm1 --remove -n "$namespace"
expect "$form: the machine is removed" 0
check "$form: its token is revoked" until_true 120 fails_with 'ACL not found' machine_token
check "$form: its record is deleted" prints_nothing kube get configmap consul-machines --ignore-not-found -o name

# ------------------------------------------------------------------------------------ a rotation that is paused

state_has_rotation() { # true|false
	kube get statefulset consul --show-managed-fields -o json | jq -e --argjson wanted "$1" '$wanted ==
		any(.metadata.managedFields[]; .manager == "consul-plugin-state" and
			.fieldsV1["f:metadata"]["f:annotations"]["f:kubectl-consul/rotating-certs"] != null)'
}

check "$form: a rotation of the CA is paused" "$released" rotate ca --pause -n "$namespace" --timeout 10m
secret_of consul-tls 'ca\.crt' >"$scratch/both.crt"
deploy_again
expect "$form: deploy succeeds during the pause" 0
check "$form: the state's field manager still records the rotation" state_has_rotation true
plugin rotate ca -n "$namespace" --timeout 10m
expect "$form: the rotation is finished" 0
check "$form: the state no longer records it" state_has_rotation false
check "$form: the servers have the CA that the release created" openssl verify -CAfile "$scratch/both.crt" <(secret_of consul-tls 'tls\.crt')
check "$form: no server has restarted for the rotation" no_restart

# ------------------------------------------------------------------------------------------ agents, and an upgrade

check "$form: agents run" apply_agents "$released" --keep-registrations=false
agents=$(agents)
check "$form: the agents' manifest is applied again" apply_agents "$KUBECTL_CONSUL" --keep-registrations=false
check "$form: the agents do not restart" is_still "$agents" agents
remember
is_upgraded
check "$form: the voters are at their nodes after the upgrade" until_true 120 voters_are_at_nodes
check "$form: the Ingress is the same after the upgrade" is_still "$ingress" ingress
