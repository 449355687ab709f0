#!/usr/bin/env bash
# Advice about a token that lacks permissions, and about login tokens that never expire. A burst of logins stands in for a program
# that logs in for months.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"

admin() { succeeds exec -- "$@"; }

read_only() {
	given deploy_ours --replicas 1 --no-tls --acls
	given succeeds client token viewer --read-prefix shop/
	echo "$out" >"$scratch/viewer"
	plugin health -n "$namespace" --token-file "$scratch/viewer"
	expect 'a missing permission makes the result incomplete' 3 '^UNKNOWN' 'result incomplete' 'operator = "read"'
	given page_advises CON205 'client token' NAME=viewer
	advice+=' --read-prefix shop/'
	check 'CON205: a read-only token is enough' \
		eval 'follow && eventually is_healthy_without CON205 --token-file "$scratch/viewer"'
	check 'it is also enough for --deep' is_healthy_without CON213 --token-file "$scratch/viewer" --deep
}

url_base64() { openssl base64 -A | tr '+/' '-_' | tr -d =; }

create_method() {
	local signed
	openssl genrsa -out "$scratch/key" 2048 || return
	signed=$(printf '{"alg":"RS256"}' | url_base64).$(jq -cn '{sub: "job", nbf: (now - 60 | floor), exp: (now + 86400 | floor)}' | url_base64)
	jwt=$signed.$(printf %s "$signed" | openssl dgst -sha256 -sign "$scratch/key" | url_base64)
	admin acl auth-method create -name jobs -type jwt \
		-config "$(openssl rsa -in "$scratch/key" -pubout | jq -Rsc '{JWTValidationPubKeys: [.]}')" &&
		admin acl binding-rule create -method jobs -bind-type service -bind-name job
}

log_in() { # COUNT: prints the secret of the last token
	in_pod consul-0 sh -c 'for i in $(seq "$1"); do wget -qO /tmp/login --post-data "$2" http://127.0.0.1:8500/v1/acl/login || exit; done
		cat /tmp/login' sh "$1" "{\"AuthMethod\": \"jobs\", \"BearerToken\": \"$jwt\"}" | jq -er .SecretID
}

is_valid() { in_pod consul-0 consul acl token read -self -token "$1"; }

login_tokens() {
	local old new
	given create_method
	old=$(log_in 1000) || exit 1
	check 'health --deep reports the tokens' reports CON664 'explain login-tokens-pile-up' --deep
	plugin top -n "$namespace" --fresh
	expect 'top says how to stop the growth' 0 '1,000 login tokens of the auth method jobs never expire' 'explain CON664'
	plugin reap -n "$namespace" --tokens --dead jobs --yes
	expect 'without a limit, reap keeps them and says why' 0 '1000 unknown: the token never expires' 'nothing will be removed'
	given is_valid "$old"
	given follow_page CON664 'auth-method update' METHOD=jobs
	new=$(log_in 1) || exit 1
	check 'CON664: the old tokens are deleted' \
		eval 'follow_page CON664 "consul reap" METHOD=jobs && is_healthy_without CON664 --deep && ! is_valid "$old"'
	check 'a token that expires is kept' is_valid "$new"
	check 'CON664: a logout deletes the token' eval 'in_pod consul-0 consul logout -token "$new" && ! is_valid "$new"'
}

[ $# -gt 0 ] || set -- read_only+login_tokens
run_parts "$@"
