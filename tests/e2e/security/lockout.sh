#!/usr/bin/env bash
# An administrator has copied every Secret. One command and its printed steps lock that administrator out, while an
# application keeps writing. Neither a restore nor an old manifest of a Secret lets the administrator back in.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/applications/lib.sh
source "$(dirname "$0")/../support/applications/lib.sh"
the_rest_is_long 'locking out an administrator'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's pods are reached by their addresses" && exit 0; }

new_namespace lockout-users
users=$namespace
new_namespace lockout
target=(-n "$namespace")

ours() { plugin "$@" "${target[@]}"; }
addresses() { kube get pods -l app.kubernetes.io/component=server -o 'jsonpath={.items[*].status.podIP}'; }
pod_ids() { kube get pods -l 'app.kubernetes.io/name in (consul, consul-agent), !job-name' -o 'jsonpath={.items[*].metadata.uid}'; }
request() { # TOKEN ADDRESS PATH [OPTION…]
	curl -sSk --noproxy '*' -m 60 -H @<(echo "X-Consul-Token: ${1:?}") "https://$2:8501/v1/$3" "${@:4}"
}
as_manager() { request "$(secret_of consul-acl-bootstrap token)" "$(pod_field consul-0 .status.podIP)" "$@" -f; }

# ------------------------------------------------------------------------------------- what the administrator knows

# Writes every UUID in the Secrets of both namespaces, and the tokens that the plugin prints, to $scratch/copied.
copy_secrets() {
	kube get secrets -o json >"$scratch/secrets.json" && in_users get secrets -o json >"$scratch/user-secrets.json" || return
	{
		jq -r '.items[].data[]? | @base64d' "$scratch/secrets.json" "$scratch/user-secrets.json"
		as_user client token alice
		cat "$scratch"/db-1/*.json
	} | grep -oE '[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}' | sort -u >"$scratch/copied"
}
copied() { jq -j --arg name "$1" --arg key "$2" '.items[] | select(.metadata.name == $name).data[$key] | @base64d' "$scratch/secrets.json"; }

# Prints how many of the copied tokens a server recognizes. The path also accepts the recovery token.
count_known() { # ADDRESS
	local secret response count=0
	while read -r secret; do
		response=$(request "$secret" "$1" agent/self) || return
		[[ $response == *'ACL not found'* ]] || count=$((count + 1))
	done <"$scratch/copied"
	echo "$count"
}
servers_know() { # COUNT
	local address
	for address in $(addresses); do diff <(echo "$1") <(count_known "$address") || return; done
}
server_knows() { diff <(echo "$2") <(count_known "$(pod_field "$1" .status.podIP)"); } # POD COUNT
agents_refuse_all() {
	local address secret
	for address in $(kube get pods -l app.kubernetes.io/name=consul-agent -o 'jsonpath={.items[*].status.podIP}'); do
		while read -r secret; do
			curl -sS --noproxy '*' -m 60 -H @<(echo "X-Consul-Token: $secret") "http://$address:8500/v1/agent/self" |
				grep -c 'ACL not found' || return
		done <"$scratch/copied"
	done
}

# The query fails if the response of one agent is lost.
keyring_has_copied_key() { # true|false
	as_manager operator/keyring |
		jq -e --argjson expected "$1" --rawfile file <(copied consul-gossip gossip.json) \
			'any(.[].Keys; has($file | fromjson.encrypt)) == $expected'
}

# With TLS 1.2, the handshake itself fails if the server does not trust the client's certificate.
connects_with_copied_certificate() { # ADDRESS
	openssl s_client -tls1_2 -alpn consul/rpc-single -connect "$1:8300" -cert <(copied consul-tls tls.crt) \
		-key <(copied consul-tls tls.key) </dev/null
}
servers_refuse_copied_certificate() {
	local address
	for address in $(addresses); do fails_with 'alert' connects_with_copied_certificate "$address" || return; done
}

is_locked_out() { # LABEL
	check "$1: no server knows a copied token" until_true 60 servers_know 0
	check "$1: the keyring does not have the copied gossip key" until_true 120 keyring_has_copied_key false
	check "$1: no server accepts the copied certificate" servers_refuse_copied_certificate
}

# ------------------------------------------------------------------------------------------------- the printed steps

# Runs the commands that the last run has printed, except for the one that finishes the rotation, which it sets as $finish.
follow_steps() {
	local line
	finish=''
	while read -r line; do
		case $line in
		'kubectl consul rotate '*) finish=${line#kubectl consul } ;;
		'kubectl consul client token '*) eval "\"\$KUBECTL_CONSUL\" ${line#kubectl consul }" >"$scratch/alice" || return ;;
		'kubectl consul client machine '*) (cd "$scratch" && eval "\"\$KUBECTL_CONSUL\" ${line#kubectl consul }") || return ;;
		'kubectl rollout '*) eval "$line" </dev/null || return ;;
		esac
	done <<<"$out"
	[ -n "$finish" ] && app_rolled_out web
}

machine_token() { jq -rs 'map(.acl.tokens.agent // empty)[0]' "$scratch"/db-1/*.json; }
links_are() { # TOKEN JSON
	request "$1" "$(pod_field consul-0 .status.podIP)" acl/token/self -f |
		jq -e --argjson links "$2" '[(.Policies[]?.Name | sub("-[0-9a-f]{8}$"; "")), .ServiceIdentities[]?.ServiceName, .NodeIdentities[]?.NodeName] == $links'
}

# The catalog has a service only if the agent's own token works, because the agent registers its node with that token.
nodes_sync() {
	local node
	for node in $(as_manager catalog/nodes | jq -r '.[].Node'); do
		as_manager catalog/deregister -X PUT -d "{\"Node\": \"$node\"}" || return
	done
	until_true 300 all_nodes_have_metadata
}
all_nodes_have_metadata() {
	diff <(as_manager agent/members | jq -r 'map(select(.Status == 1).Name) | sort[]') \
		<(as_manager catalog/nodes | jq -r 'map(select(.TaggedAddresses.lan).Node) | sort[]')
}

backup_succeeds() { # JOB
	kube create job --from=cronjob/consul-snapshot "$1" && kube wait --for=condition=complete --timeout=10m "job/$1"
}
# A snapshot's name has its series, and `snapshot list` shows only the cluster's own series.
has_backups() { ours snapshot list -o json && echo "$out" && jq -e --argjson count "$1" '.items | length >= $count' <<<"$out"; }
schedule_and_series() { kube get cronjob/consul-snapshot configmap/consul-series --ignore-not-found -o json | jq -S '[.items // [.] | .[] | .metadata.uid, .spec.jobTemplate, .data]'; }

apply_copied() { # NAME…
	local name
	for name; do
		jq --arg name "$name" '.items[] | select(.metadata.name == $name) | {data}' "$scratch/secrets.json" >"$scratch/patch.json"
		kube patch secret "$name" --type merge --patch-file "$scratch/patch.json" || return
	done
}

# --------------------------------------------------------------------------------------------------------- the test

must_deploy_plain --replicas 3
must_run agents_start
must_run app_start web ''
must_run as_user client token alice --read-prefix web/
must_run as_user client machine db-1 "$scratch/db-1"
check 'the application works' until_true 300 app_works web
check 'the Secrets are copied' copy_secrets
check 'the servers know all nine copied tokens' servers_know 9
check 'the keyring has the copied gossip key' until_true 120 keyring_has_copied_key true
check 'the copied certificate is accepted' connects_with_copied_certificate "$(pod_field consul-0 .status.podIP)"
must_run as_user snapshot save "$scratch/before.snap"
pods=$(pod_ids) template=$(schedule_and_series) lost_locks=$(app_lost_locks web)

ours rotate ca gossip-key tokens
expect 'a script must choose whether to pause' 4 'you must choose whether to pause' 'the token of app web'
ours rotate ca gossip-key tokens --pause
expect 'the lockout pauses for the clients' 0 'old tokens are still valid' 'rollout restart deployment/web' \
	'kubectl consul client token alice' 'kubectl consul client machine db-1' 'kubectl consul rotate ca tokens '
steps=$out
check 'during the pause, only the three clients have valid old tokens' servers_know 3
check 'the application works before its restart' app_works web
check 'the application has kept its lock' diff <(echo "$lost_locks") <(app_lost_locks web)
ours rotate tokens
expect 'the rotation does not finish while the application has its old token' 4 'can cut off clients'
ours health
expect 'health reports the pause' 0 'a rotation of the ACL tokens is paused' 'kubectl consul rotate tokens'

out=$steps
follow_steps >"$scratch/steps" 2>&1 || { cat "$scratch/steps" && not_ok 'the printed steps succeed' && exit 1; }
eval "plugin $finish"
expect_success 'the printed command finishes the lockout' '3 old tokens were revoked' 'management tokens that others created: none'
is_locked_out 'after the lockout'
check 'no agent accepts a copied token' until_true 120 agents_refuse_all
check 'no server or agent was restarted' test "$pods" = "$(pod_ids)"
check 'the application works with its new token' until_true 120 app_works web
check 'the printed command gives alice her new token' links_are "$(<"$scratch/alice")" '["kubectl-consul-read-web_"]'
check 'the printed command gives the machine its new token' links_are "$(machine_token)" '["kubectl-consul-machine", "db-1", "db-1"]'
check 'the servers and agents use their new tokens' nodes_sync

ours snapshot restore "$scratch/before.snap" --restore-acls --yes
expect_success 'the ACLs from before the lockout are restored' 'Tokens that stay revoked: 8'
is_locked_out 'after the restore'
check 'the application works after the restore' until_true 300 app_works web
check 'the next backup succeeds' backup_succeeds next
check 'the schedule and its series are the same' diff <(echo "$template") <(schedule_and_series)
check 'the series has the backups from before and after the lockout' has_backups 2

check 'old manifests of the Secrets are applied' apply_copied consul-acl consul-acl-bootstrap consul-snapshot
manager=$(as_manager acl/token/self 2>&1 || true)
check 'the Secret has no working management token' grep 403 <<<"$manager"
ours deploy --reset-acls
expect_success 'deploy replaces the revoked tokens' 'had a revoked management token' 'had a revoked probe token' \
	'1 earlier management token revoked'
ours snapshot schedule
expect_success 'the schedule gets another token'
check 'the Secrets have no copied token' lacks "$(paste -sd '|' "$scratch/copied")" \
	jq -r '.items[].data[]? | @base64d' <(kube get secrets -o json)
check 'no repair has created a copied token' servers_know 0
check 'a backup succeeds after the repairs' backup_succeeds repaired

secret_of consul-acl-bootstrap token >"$scratch/copied" && echo >>"$scratch/copied"
must_run kube patch secret consul-acl-bootstrap --type json -p '[{"op": "remove", "path": "/data/token"}]'
ours deploy --reset-acls
expect_success 'deploy replaces a lost management token' '1 earlier management token revoked'
check 'the reset has revoked the lost management token' until_true 60 servers_know 0
ours client list -o json
check 'the new management token is not listed as a token of others' jq -e '.others == []' <<<"$out"

as_manager acl/token -X PUT -o /dev/null \
	-d '{"AccessorID": "11111111-2222-4333-8444-555555555555", "Description": "by hand", "Policies": [{"Name": "global-management"}]}'
ours rotate tokens --only management
expect_success 'the management tokens of others are listed' '11111111-2222-4333-8444-555555555555 \(by hand\)' 'acl token delete -id'
must_run consul_command acl token delete -id 11111111-2222-4333-8444-555555555555
ours rotate tokens --only management
expect_success 'the printed command deletes a management token of others' 'management tokens that others created: none'

secret_of consul-acl-bootstrap token >"$scratch/copied" && echo >>"$scratch/copied"
must_run kube delete secret consul-acl-bootstrap
ours rotate tokens --only management --token-file "$scratch/copied"
expect 'the rotation needs the Secret of the management token' 4 'secret/consul-acl-bootstrap does not exist' 'deploy --reset-acls'
must_run as_user deploy --reset-acls
ours rotate tokens --only management
expect_success 'the printed repair lets the rotation run' '1 old token was revoked'
check 'the token of the deleted Secret is revoked' servers_know 0

# ----------------------------------------------------------------------------------------- servers and agents without exec

deny_exec() {
	add_policy Validating <<<"  validations: [{reason: Forbidden, expression: 'request.operation != \"CONNECT\"'}]" &&
		kubectl patch validatingadmissionpolicy "$namespace" --type merge -p 'spec: {matchConstraints: {resourceRules:
  [{apiGroups: [""], apiVersions: [v1], operations: [CONNECT], resources: [pods/exec]}]}}' &&
		until_true 120 fails_with denied kube exec consul-0 -- true
}
allow_exec() {
	kubectl delete validatingadmissionpolicybinding,validatingadmissionpolicy "$namespace" && until_true 120 kube exec consul-0 -- true
}

# The restore has brought back the service of the application's earlier pod, whose token is revoked. If that pod ran on
# another node, a restart of the agents would wait for the service.
must_run nodes_sync
must_run deny_exec
ours rotate tokens --only agent
expect 'the old token stays if an agent cannot load the new one' 1 'cannot load the new token' 'kubectl consul restart --agents'
ours health
expect 'health reports the interrupted rotation' 0 CON531 'kubectl consul rotate tokens --only agent'
must_run as_user restart --agents --yes
ours rotate tokens --only agent
expect_success 'after a restart of the agents, the command of health finishes the rotation' '1 old token was revoked'
check 'the restarted agents use their new token' nodes_sync

copied consul-acl-bootstrap recovery >"$scratch/copied" && echo >>"$scratch/copied"
must_run apply_copied consul-acl
must_run delete_pods consul-2
check 'a server that starts with an old manifest accepts the old recovery token' until_true 300 server_knows consul-2 1
ours deploy
expect_success 'deploy cannot load the tokens without exec' 'may still accept a revoked recovery token' 'kubectl consul restart'
must_run allow_exec
must_run as_user restart --yes
check 'the printed restart loads the new recovery token' servers_know 0
