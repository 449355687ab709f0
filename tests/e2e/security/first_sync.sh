#!/usr/bin/env bash
# Another tool applies a render. health names the command that completes the setup, and that command also rotates the gossip
# key after a sync has set the policy deny. The same cluster serves to test the tokens of the UI and of an application.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'the first sync of a render'

ours() { plugin "$1" -n "$namespace" "${@:2}"; }
sync_policy() { # POLICY
	printf '%s\n' 'replicas: 1' "image: $E2E_IMAGE" 'storageSize: 1Gi' "aclDefaultPolicy: $1" >"$scratch/values"
	"$KUBECTL_CONSUL" deploy -n "$namespace" --secrets=none -o yaml --values "$scratch/values" | kube apply -f -
}
advises_secrets() { # CODE
	ours health -o json
	jq -er --arg code "$1" 'first(.findings[] | select(.code == $code)) | .command' <<<"$out" |
		grep -Fx "kubectl consul deploy --secrets=only -n $namespace"
}
gossip_key() { secret_of consul-gossip 'gossip\.json'; }

new_namespace first-sync
check 'the render is applied' sync_policy allow
check 'health names the command that creates the Secrets' until_true 120 advises_secrets CON530
ours deploy --secrets=only --wait=false
check 'health names the command that creates the tokens' until_true 300 advises_secrets CON205
ours deploy --secrets=only --timeout 9m
expect 'the printed command completes the setup' 0 '^HEALTHY'

exposed=$(gossip_key)
check 'the policy deny is synced' sync_policy deny
ours deploy --secrets=only --values "$scratch/values" --timeout 9m
expect 'the run after the sync rotates the gossip key' 0 'the new key is used by'
check 'the Secret has a new key' test "$(gossip_key)" != "${exposed:-$(gossip_key)}"
ours deploy --secrets=only --values "$scratch/values" --timeout 9m
check 'the next run rotates nothing' lacks 'gossip key' echo "$out$err"

# ------------------------------------------------------------------------------------------ the token of the UI

read_token
ui_token() { secret_of consul-ui-token token; }
token_field() { token=$1 consul_in consul-0 acl token read -self -format json | jq -r "$2"; } # TOKEN FILTER
lifetime='[.ExpirationTime, .CreateTime | sub("\\.[0-9]+"; "") | fromdate] | .[0] - .[1]'
ours ui --create-token
first=$(ui_token)
check 'the token expires after 24 hours' test "$(token_field "$first" "$lifetime")" = 86400

# Earlier releases created such tokens.
lasting=$(consul_in consul-0 acl token create -policy-name kubectl-consul-ui -format json \
	-description "$(token_field "$first" .Description)" | jq -r .SecretID)
ours ui --create-token
expect 'the command revokes a token that would never expire' 0 'would outlive the new one'
check 'that token is gone' fails_with 'ACL not found' eval "token=$lasting consul_in consul-0 acl token read -self"
check 'the Secret has a new token' test "$(ui_token)" != "$first"
check 'the new token lasts 24 hours too' test "$(token_field "$(ui_token)" "$lifetime")" = 86400
check 'the earlier token still works' test "$(token_field "$first" "$lifetime")" = 86400

# A test cannot wait for a day. Consul deletes an expired token, and the Secret then has a date in the past.
consul_in consul-0 acl token delete -id "$(token_field "$(ui_token)" .AccessorID)" >/dev/null
ours health --deep
expect 'a token that is lost before its expiry is reported' 0 CON646
kube annotate secret consul-ui-token --overwrite kubectl-consul/expires=2020-01-01T00:00:00Z >/dev/null
ours health --deep -o json
check 'an expired token is no finding' jq -e '[.findings[].code] | all(test("CON646|CON659") | not)' <<<"$out"
plugin client list -n "$namespace"
expect 'client list shows the expiry' 0 '^ui .* expired '
plugin snapshot save -n "$namespace" "$scratch/saved.snap"
plugin snapshot restore -n "$namespace" "$scratch/saved.snap" --yes --no-undo
expect 'a restore succeeds' 0
check 'the restore does not ask to reissue the token' lacks 'reissue|consul-ui-token' echo "$out$err"
CONSUL_HTTP_TOKEN=$(ui_token) "$KUBECTL_CONSUL" ui -n "$namespace" --no-browser >"$scratch/ui" 2>&1 &
at_exit "kill $!"
check 'ui says that the token may have expired' until_true 120 grep -- --create-token "$scratch/ui"
ours ui --create-token
check 'the renewed token works' test "$(token_field "$(ui_token)" "$lifetime")" = 86400

# ----------------------------------------------------------------------------------- the keys of an application

consul_in consul-0 kv put web/color blue >/dev/null
plugin client app web -n "$namespace"
read -ra words < <(grep -e --read-prefix <<<"$err")
plugin "${words[@]:2}"
check 'the printed command lets the application read its keys' \
	test "$(token=$(secret_of consul-app-web CONSUL_HTTP_TOKEN) consul_in consul-0 kv get web/color)" = blue
