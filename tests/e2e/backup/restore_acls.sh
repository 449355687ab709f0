#!/usr/bin/env bash
# A release with ACLs is lost with its Secrets, and installed again. After the restore its owner, its agents and its logins work.
# shellcheck source=tests/e2e/support/helm/lib.sh
source "$(dirname "$0")/../support/helm/lib.sh"

the_rest_is_long 'a restore into a reinstalled release'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's pods are reached by their addresses" && exit 0; }
api() { curl -fsS --noproxy '*' -H @<(echo "X-Consul-Token: $token") "$url/v1/$1" "${@:2}"; }
put() { api "$1" -X PUT -d "$2"; }
with() { token=$1 "${@:2}"; } # TOKEN COMMAND…
is_denied() { until_true 120 fails_with 'error: 403' "$@"; } # COMMAND…
restore() { plugin snapshot restore -n "$namespace" "$scratch/$1.snap" --no-undo "${@:2}" </dev/null; }
login() { with '' api acl/login -d "{\"AuthMethod\": \"components\", \"BearerToken\": \"$jwt\"}" | jq -er .SecretID; }

# What the ACL job of HashiCorp's chart leaves: the management token is only in Consul and in the Secret.
set_up_acls() {
	url=http://$(kube get pod "$servers-0" -o 'jsonpath={.status.podIP}'):8500 jwt=$(kube create token default --duration 3h)
	token=$(put acl/token '{"Policies": [{"Name": "global-management"}]}' | jq -er .SecretID) &&
		kube patch secret m-consul-bootstrap-acl-token -p "{\"stringData\": {\"token\": \"$token\"}}" &&
		agent=$(api acl/tokens | jq -er '.[] | select(.Policies[0].Name == "agent-token").SecretID') && let_review_tokens &&
		put acl/policy "{\"Name\": \"$1\", \"Rules\": \"key \\\"$1\\\" { policy = \\\"write\\\" }\"}" &&
		put acl/role "{\"Name\": \"$1\", \"Policies\": [{\"Name\": \"$1\"}]}" &&
		put acl/auth-method "$(kube get configmap kube-root-ca.crt -o json | jq --arg jwt "$jwt" '{Name: "components", Type: "kubernetes",
			Config: {Host: "https://kubernetes.default.svc", CACert: .data["ca.crt"], ServiceAccountJWT: $jwt}}')" &&
		put acl/binding-rule "{\"AuthMethod\": \"components\", \"BindType\": \"role\", \"BindName\": \"$1\"}" && component=$(answer_of login)
}
install() { # NAME
	new_namespace "acls-$1"
	management_token=$(</proc/sys/kernel/random/uuid)
	install_release --set server.replicas=1
	check "its ACLs are set up as by the chart" set_up_acls "$1"
}

install lost
put kv/password secret >/dev/null
old_component=$component
plugin snapshot save -n "$namespace" "$scratch/lost.snap"
kube delete serviceaccount default >/dev/null
drop_namespace

install again
before=$(as_owned && pod_uids)
restore lost --yes
expect 'a snapshot of other servers needs a choice' 4 'is of other servers' '--restore-acls -n' '--restore-acls=false -n'
check 'the refusal restores nothing' fails_with 'error: 404' api kv/password

restore lost --restore-acls=false --yes
expect 'only the data is restored on request' 0 'The ACLs stay as they are' '^HEALTHY'
check 'the data is there' test "$(api 'kv/password?raw')" = secret
check 'no token of the lost cluster works' is_denied with "$old_component" put kv/lost yes

restore lost --restore-acls --yes
expect 'the ACLs are restored on request' 0 'These management tokens become valid' '^HEALTHY'
check "the Secret's token reads the data" test "$(api 'kv/password?raw')" = secret
check "the server's agent token works" with "$agent" put catalog/register '{"Node": "probe", "Address": "192.0.2.1"}'
check 'a component that had logged in works' with "$component" put kv/again yes
check 'with no more rights than it had' is_denied with "$component" api kv/password
check 'a new login works' with "$(login)" put kv/again yes
check 'a token of the lost cluster works' with "$old_component" put kv/lost yes
check 'a request without a token does not' is_denied with '' api kv/password
check 'nothing of the release has changed' test "$(as_owned && pod_uids)" = "${before:-unknown}"

plugin snapshot save -n "$namespace" "$scratch/same.snap"
newer=$(put acl/token '{"Policies": [{"Name": "global-management"}]}' | jq -r .SecretID)
restore same --yes
expect 'a snapshot of the same installation needs no choice' 0 'The ACLs stay as they are'
check 'a newer token keeps working' with "$newer" api acl/tokens
restore same --restore-acls --yes
expect "with the snapshot's ACLs, the plan names that token" 0 'These tokens stop working'
check 'and the token is rejected' is_denied with "$newer" api acl/tokens

api snapshot -X PUT --data-binary "@$scratch/lost.snap"
check 'a restore without the plugin locks the owner out' is_denied api acl/tokens
restore lost --restore-acls=false --yes
expect 'a token that may have been revoked is not recreated' 4 'may have been revoked'
restore lost --restore-acls --yes
expect "with the snapshot's ACLs, the token is recreated, but no unread token is removed" 4 \
	'does not recognize the token in secret/m-consul-bootstrap-acl-token' 'stops working' 'run this command again'
check "the Secret's token works again" api acl/tokens
restore lost --restore-acls --yes
expect 'the next plan names that token, and completes' 0 'These tokens stop working' '^HEALTHY'
check "the Secret's token still works" api acl/tokens

again=$namespace owner=$token
new_namespace acls-open
check 'a cluster without ACLs' deploy_ours --replicas 1
restore lost --restore-acls --dry-run
expect 'is warned of' 0 '^Warning: the snapshot contains ACL tokens'
restore lost --dry-run --key-prefix password
expect 'also for some keys' 0 '^Warning: the snapshot contains ACL tokens'
plugin snapshot save -n "$namespace" "$scratch/open.snap"
drop_namespace
namespace=$again token=$owner
set_secret() { kube patch secret m-consul-bootstrap-acl-token -p "{\"stringData\": {\"token\": \"$1\"}}" >/dev/null; } # TOKEN
set_secret "$(</proc/sys/kernel/random/uuid)"
restore open --yes
expect 'without any working token, the bootstrap is not reset' 4 'may have been revoked' 'explain acl-denied'
check 'and the data stays' test "$(api 'kv/password?raw')" = secret
set_secret "$token"
restore open --yes
expect 'a file without any token is restored into the release' 0 'The ACLs stay as they are'
check "the Secret's token still works" api acl/tokens
