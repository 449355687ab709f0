#!/usr/bin/env bash
# What is kept for applications: registrations through a new volume and a rollout of the agents, trust through a change of the
# CA, and tokens through a restore.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/applications/lib.sh
source "$(dirname "$0")/../support/applications/lib.sh"
the_rest_is_long 'what is kept for applications'

ours() { plugin "$@" "${target[@]}"; }
of_app() { namespace=$users secret_of "consul-app-$1" "$2"; } # NAME KEY
as_app() { token=$(of_app "$1" CONSUL_HTTP_TOKEN) consul_in consul-0 "${@:2}"; }
both_work() { until_true 300 app_works near dns && until_true 300 app_works direct dns || { app_works near dns; app_works direct dns; false; }; }

new_namespace kept-users
users=$namespace
new_namespace kept
target=(-n "$namespace")
must_deploy --acls
read_token

# ------------------------------------------------------------------------------------------------ client app

set_up() {
	app_start direct '' && as_user client app revoked --to-namespace "$users" &&
		consul_in consul-0 services register -name former && until_true 300 is_listed former &&
		as_user snapshot save "$scratch/early.snap" && consul_in consul-0 services deregister -id former &&
		agents_start && app_start near '' && as_user client dns
}
is_listed() { consul_in consul-0 catalog services | grep -x "$1"; }
check 'one application before the agents, and one after' set_up
check 'both work' both_work
plugin_until 0 restart --dry-run "${target[@]}"
expect 'the plan of a restart names services and sessions' 0 'consul-[012] has the service direct: missing' \
	'has 1 session \("direct"\): lost' 'client agent'
check 'the later one uses the agent' test "$(of_app near CONSUL_HTTP_ADDR)" = "http://consul-agent.$namespace.svc:8500"
ours client app direct --to-namespace "$users"
expect 'the earlier one keeps its address' 0 'consul-app-direct unchanged' '--through agent'
check 'and its keys' as_app direct kv put direct/a 1
check 'but has no others' fails_with 'Permission denied' as_app direct kv put near/a 1

ours client app none --to-namespace "$users" --policy missing
expect 'a policy must exist' 1 'no ACL policy named missing'
check 'and nothing is made without it' fails_with NotFound in_users get secret consul-app-none
consul_in consul-0 acl policy create -name shared -rules 'key_prefix "shared/" { policy = "write" } key_prefix "no/" { policy = "deny" }' >/dev/null
ours client app direct --to-namespace "$users" --policy shared --key-prefix direct/ --key-prefix no/ --key-prefix 'a"b\c/'
expect 'a right that a policy denies is not claimed' 0 'the token is denied the permission key:write for no/'
check 'the policy counts' as_app direct kv put shared/a 1
check 'a prefix stays text' as_app direct kv put 'a"b\c/d' 1

# --------------------------------------------------------------------------------------------------- restore

forged=11111111-2222-3333-4444-555555555555
in_users get secret consul-app-near -o json | jq --arg token "$forged" '.data.CONSUL_HTTP_TOKEN = ($token | @base64) |
	.metadata |= {name: "forged", labels, annotations}' | in_users create -f - >/dev/null
revoked=$(of_app revoked CONSUL_HTTP_TOKEN)
ours client app revoked --to-namespace "$users" --remove
# shellcheck disable=SC2016 # the program's variables
"$KUBECTL_CONSUL" exec "${target[@]}" --local -- sh -c 'echo "X-Consul-Token: $CONSUL_HTTP_TOKEN" | curl -fsS --noproxy "*" -H @- \
	-X PUT -d "$0" "$CONSUL_HTTP_ADDR/v1/catalog/register"' '{"Node": "vm", "Address": "192.0.2.1", "Service": {"Service": "billing"}}' >/dev/null
ours snapshot restore "$scratch/early.snap" --yes --no-undo
expect 'a restore names what is lost' 0 'will be missing after the restore: former\.' 'will be lost: billing\.' 'missing temporarily: [^.]*near' \
	'The ACLs stay as they are'
check 'both work after it, without a restart' both_work
check 'a policy that is newer than the snapshot still counts' as_app direct kv put shared/a 1
is_known() { token=$1 consul_in consul-0 acl token read -self; }
check 'the revoked token stays revoked' fails_with 'ACL not found' is_known "$revoked"
check 'a Secret alone gets no token' fails_with 'ACL not found' is_known "$forged"
has_only_near() { is_listed near && lacks '^(former|billing)$' consul_in consul-0 catalog services; }
check 'the named services are gone' until_true 300 has_only_near

# ------------------------------------------------------------------------------------------------- rotate ca

authorities() { of_app direct 'ca\.crt' | grep -c BEGIN; }
agent_ids() {
	kube get pods -l app.kubernetes.io/name=consul-agent \
		-o 'jsonpath={range .items[*]}{.metadata.uid} {.status.containerStatuses[*].restartCount}{"\n"}{end}'
}
agents=$(agent_ids)
answered true rotate ca "${target[@]}"
expect 'on a terminal rotate ca pauses' 0 '^paused' "kubectl rollout restart deployment/direct -n $users"
check 'and does not name the application at the agent' lacks deployment/near echo "$out"
check 'the Secret has both CAs' test "$(authorities)" = 2
check 'the application restarts' app_restart direct
answered true rotate ca "${target[@]}"
expect 'the second run finishes' 0
check 'the Secret has one CA' test "$(authorities)" = 1
ours client app direct --to-namespace "$users"
expect 'client app has nothing to add' 0 'consul-app-direct unchanged'

# ------------------------------------------------------------------------------------------------ new volumes

files() { for pod in consul-0 consul-1 consul-2; do in_pod "$pod" sh -c 'cd /consul/data; grep -h kept services/* checks/*' 2>/dev/null; done; }
copy=consul-0-kubectl-consul-registrations
ours client app kept --to-namespace "$users"
in_pod consul-0 sh -c 'cat >/tmp/kept.hcl <<"END"
service { name = "kept", meta { text = "a \\ b  %s $(c) \"d\"\n" }, check { tcp = "127.0.0.1:8500", interval = "1s" } }
END'
as_app kept services register /tmp/kept.hcl >/dev/null
before=$(files)
check 'the files have the token of the application' grep -qF "$(of_app kept CONSUL_HTTP_TOKEN)" <<<"$before"
"$KUBECTL_CONSUL" replace consul-0 --yes "${target[@]}" >"$scratch/replace" 2>&1 &
replace=$!
until_true 300 kube get secret "$copy" &&
	until_true 300 eval 'kube get pod consul-0 -o yaml | grep deletionTimestamp' && kill "$replace"
wait "$replace"
check 'an interrupted replace leaves a copy' kube get secret "$copy"
plugin_until 0 replace consul-0 --older-than 2020-01-01T00:00:00Z --yes "${target[@]}"
expect 'the next run registers it' 0 'the services and checks of consul-0 are restored'
check 'and deletes the copy' fails_with NotFound kube get secret "$copy"

kube create quota secrets --hard "secrets=$(kube get secrets -o name | wc -l)" >/dev/null
ours deploy --storage-size 2Gi --yes --timeout 15m
expect 'new volumes, under a quota that allows no Secret' 0 'lost if this run is interrupted' 'the services and checks of consul-0 are restored'
check 'definitions and tokens are the same' test "$(files)" = "${before:?}"
check 'the service is in the catalog' until_true 300 is_listed kept
check 'both work, so the agents connect with the new CA' both_work
check 'no agent has restarted' test "$(agent_ids)" = "${agents:?}"

consul_in consul-0 acl policy create -name blind -rules 'operator = "write" agent_prefix "" { policy = "write" } node_prefix "" { policy = "read" }' >/dev/null
consul_in consul-0 acl token create -policy-name blind -format json | jq -r .SecretID >"$scratch/blind"
# A follower rejects a new token until it has applied the Raft entry.
is_known_to_all_servers() { # TOKEN
	local pod token=$1
	for pod in $(first_servers 3); do consul_in "$pod" info || return 1; done
}
check 'all servers know a new token' until_true 60 is_known_to_all_servers "$(<"$scratch/blind")"
ours restart --dry-run --token-file "$scratch/blind"
expect 'a token that cannot see them' 0 'could not check which services .* is not allowed to read all'

# ------------------------------------------------------------------------------------------------ the agents

kube rollout restart daemonset consul-agent >/dev/null
check 'the agents are rolled out' agents_rolled_out
check 'the registration has survived' both_work

kubectl label namespace "$namespace" pod-security.kubernetes.io/enforce=restricted >/dev/null 2>&1
plugin_until 4 client agent --keep-registrations "${target[@]}"
expect 'Pod Security may forbid that' 4 'violates PodSecurity'
ours client agent
expect 'then the command names the loss' 0 'a rollout of the agents erases their registered services'
check 'and such agents run' agents_start
kubectl label namespace "$namespace" pod-security.kubernetes.io/enforce- >/dev/null
ours client agent
check 'agents without the volume do not get it unasked' kubectl diff -f "$scratch/out"

# ---------------------------------------------------------------------------------------------- a single server

has_agents() { consul_in consul-0 members | grep 'alive .*client'; }
consul_in consul-2 services register -name shop -address 192.0.2.1 -port 80 >/dev/null
check 'the last server has a service' until_true 300 is_listed shop
ours scale 1 --force --yes
expect 'the plan of scale names its loss' 0 'consul-2 has the services? .*shop; these registrations will be lost'
ours restart --yes
expect 'the only server restarts' 0 'client agents cannot reach a server'
check 'and has its agents again' until_true 300 has_agents
