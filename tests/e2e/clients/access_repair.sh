#!/usr/bin/env bash
# The life of a client: advice, remembered options, repairs, a restore, the list, and removal before and after `uninstall`.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/access/lib.sh
source "$(dirname "$0")/../support/access/lib.sh"
# shellcheck source=tests/e2e/support/evidence/lib.sh
source "$(dirname "$0")/../support/evidence/lib.sh"
# shellcheck source=tests/e2e/support/formats/lib.sh
source "$(dirname "$0")/../support/formats/lib.sh"

new_namespace repair-users
users=$namespace
new_namespace repair
must_deploy --replicas 1 --acls --no-tls --metrics
read_token
address=$(ip_of consul-0)
for key in shop/a shop/b; do request "$token" PUT "kv/$key" -d 1 >/dev/null; done
create_policy() { consul_in consul-0 acl policy create -name own -rules 'key "own" { policy = "read" }' >/dev/null; }
create_policy
client token bob --write-prefix shop/
plugin snapshot save "$scratch/early.snap" -n "$namespace"
client token bob --remove
client token bob --read-prefix shop/

# ------------------------------------------------------------------------------------------------------ advice
advice() { diagnose "$1" -o json && jq -er '.steps[] | select(.name == "token" and .result == "failed") | .next[0]' <<<"$out"; }
client app web --write-prefix 'jobs "ä"/' --policy own
start web 'uses("web")' <<<'until consul kv get shop/a; do sleep 5; done; consul services register -name site; exec sleep 86400' >/dev/null
check 'the advice for a denied read runs' run_printed "$(answer_of advice web)"
web=$(token_of web)
check 'the application reads its key' responds 200 "$web" GET kv/shop/a
check 'it cannot write that key' responds 403 "$web" PUT kv/shop/a
check 'it cannot read the next key' responds 403 "$web" GET kv/shop/b
check 'it keeps its other permissions' responds 200 "$web" PUT 'kv/jobs%20%22%C3%A4%22/a'
until_true 300 is_diagnosed web service:write
check 'the advice for another service name runs' run_printed "$(advice web)"
wanted=$(links_of "$web")
check 'the new token has the same policies' test "$(links_of "$(token_of site)")" = "${wanted/\"web\"/\"site\"}"

# ------------------------------------------------------------------------------------------------------ repairs
is_repaired() { client app "$1" && show_last && [ "$(links_of "$(token_of "$1")")" = "${wanted:-none}" ]; }
check 'a run without options keeps the permissions' is_repaired web
lose_token "$web"
check 'the list marks a lost token' is_listed web '.status == "token-missing"'
consul_in consul-0 acl policy delete -name own >/dev/null
client app web
expect 'a repair does not skip a missing policy' 1 'no ACL policy named own'
create_policy
check 'a lost token gets exactly its permissions' is_repaired web
kube delete secret consul-app-web >/dev/null
check 'the list marks a lost Secret' is_listed web '.status == "secret-missing"'
check 'a lost Secret gets exactly its permissions' is_repaired web
client app web --remove
client app web
check '--remove forgets the options' is_listed web '.permissions == "no access to keys; registers service web" and (.accessors | length) == 1'

if use_release fe68de94; then
	KUBECTL_CONSUL=$released client app old --key-prefix old/ --policy own
	wanted=$(links_of "$(token_of old)")
	check 'a client of an earlier release is listed' is_listed old '.permissions | contains("writes keys old/")'
	client app old
	expect 'a policy of the user is not recorded unasked' 0 'consul-app-old unchanged' 'policy own, which the record does not list'
	client app old --key-prefix old/ --policy own
	expect 'recording it does not change its Secret' 0 'consul-app-old unchanged'
	lose_token "$(token_of old)"
	check 'it is repaired' is_repaired old
fi

client token alice --write-prefix shop/
alice=$out
client token audit --policy builtin/global-read-only --expires 8h
audit=$out
plugin snapshot restore "$scratch/early.snap" -n "$namespace" --yes --no-undo
check 'a token survives the restore of an older snapshot' responds 200 "$alice" PUT kv/shop/a
check 'a token with a built-in policy also survives' responds 200 "$audit" GET kv/?keys
check 'the restore does not bring a revoked token back' is_listed bob '.permissions == "reads keys shop/" and (.accessors | length) == 1'
lose_token "$alice"
client token alice
check 'a lost token of a person is replaced' responds 200 "$out" PUT kv/shop/a
lose_token "$out"
client token alice --read-prefix shop/
check 'new options replace those of a lost token' is_listed alice '.permissions == "reads keys shop/"'

# ----------------------------------------------------------------------------------------------------- the list
client prometheus --to-namespace "$users"
client dns
client machine vm1 "$scratch/vm1"
plugin ui -n "$namespace" --create-token
for each in prometheus dns vm1 ui; do check "$each is listed" is_listed "$each" '.status == "ok" and .permissions'; done
request "$token" PUT acl/token -d '{}' >/dev/null
client list -o json
check 'the token that another user created is counted' test "$(jq .otherTokens <<<"$out")" = 1
secrets=$(request "$token" GET acl/tokens | jq -r 'map(.SecretID) - ["anonymous"] | join("|")')
for format in wide json; do check "-o $format has no secret" lacks "$secrets" "$KUBECTL_CONSUL" client list -n "$namespace" -o "$format"; done
client list
show_last
check 'a narrow terminal hides no permission' grep -w peerings <(script -qc "stty cols 80; '$KUBECTL_CONSUL' client list -n $namespace" /dev/null </dev/null)

# ------------------------------------------------------------------------------------------------------ removal
client app ci --to-namespace "$users" --write-prefix shop/
ci=$(token_of ci "$users")
client app ci
client app ci --remove
expect 'an ambiguous name is refused' 4 "$users" "$namespace"
client app ci --to-namespace "$namespace" --remove
expect 'the namespace selects one client' 0 'ACL token revoked'
client app ci --to-namespace "$namespace" --remove
expect 'a repeated removal names the other client' 0 "nothing was revoked.*$users"
check 'the other client still works' responds 200 "$ci" PUT kv/shop/a
client app ci --remove
check '--remove finds the namespace' is_rejected "$ci"
client app ci --remove
expect 'a script can repeat the removal' 0 'nothing was revoked'

role_for limited portforward
kube create role secrets --verb get,create,patch,delete --resource secrets >/dev/null
kube create role services --verb get --resource services >/dev/null
for each in secrets services; do kube create rolebinding "$each" --role "$each" --user limited >/dev/null; done
client app small --read-prefix shop/ --as limited
expect 'a Role without ConfigMaps still creates a client' 0 'you must repeat its options'
small=$(token_of small)
client list -o json --as limited
check 'an unread Secret is not missing' jq -e '.items[] | select(.kind == "prometheus") | .status == "not-checked"' <<<"$out"
client app small --remove --as limited
check 'that Role also revokes the client' is_rejected "$small"

plugin uninstall -n "$namespace" --yes --delete-data --delete-keys
expect 'uninstall names what remains' 0 deployment/web secret/consul-app-web secret/consul-ui-token "prometheus in namespace $users"
show_last
commands=$(grep -E -- '--(remove|revoke-token)' <<<"$out")
check 'the list works without servers' is_listed web '.status == "not-checked"'
check 'the printed removals run' run_printed "$commands"
check 'no Secret of a client is left' prints_nothing kubectl get secrets -A -l "kubectl-consul/cluster-namespace=$namespace" -o name
