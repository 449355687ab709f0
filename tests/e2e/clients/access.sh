#!/usr/bin/env bash
# Real requests with the tokens of each option, and revoked and expired tokens on every server and client agent.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/access/lib.sh
source "$(dirname "$0")/../support/access/lib.sh"

new_namespace access
echo 'performance { raft_multiplier = 5 }' >"$scratch/settings.hcl"
must_deploy --acls --no-tls --set-config "$scratch/settings.hcl"
read_token
address=$(ip_of consul-0)
client agent --keep-registrations=false
kube apply -f "$scratch/out" >/dev/null
for key in shop/a shop/db/host shop-admin/a; do check "$key is written" responds 200 "$token" PUT "kv/$key" -d "value-of-$key"; done

# ------------------------------------------------------------------------------------------------- the options
consul_in consul-0 acl policy create -name admin -rules 'key_prefix "shop-admin/" { policy = "read" }' >/dev/null
row_of() { # TOKEN NAME
	local session
	session=$(request "$token" PUT session/create | jq -r .ID)
	echo "$(status_of "$1" GET kv/shop/a) $(status_of "$1" PUT kv/shop/b) $(status_of "$1" DELETE kv/shop/b)" \
		"$(status_of "$1" GET kv/shop-admin/a) $(status_of "$1" PUT kv/shop-admin/b)" \
		"$(status_of "$1" PUT session/create) $(status_of "$1" PUT "session/destroy/$session") $(status_of "$1" GET agent/self)" \
		"$(status_of "$1" PUT agent/service/register -d "{\"Name\": \"$2\"}") $(status_of "$1" PUT agent/service/register -d '{"Name": "other"}')"
}
#                               shop/         shop-admin/  session      agent  register
#                               get put del   get put      new destroy  read   own other
rows='app   read-prefix  shop/  200 403 403   403 403      403 403      403    200 403
      app   write-prefix shop/  200 200 200   403 403      403 403      403    200 403
      app   key-prefix   shop/  200 200 200   403 403      200 200      200    200 403
      app   policy       admin  403 403 403   200 403      403 403      403    200 403
      token read-prefix  shop/  200 403 403   403 403      403 403      403    403 403
      token write-prefix shop/  200 200 200   403 403      403 403      403    403 403
      token key-prefix   shop/  200 200 200   403 403      200 200      200    403 403
      token policy       admin  403 403 403   200 403      403 403      403    403 403'
while read -r kind option value wanted; do
	client "$kind" "$option" "--$option" "$value"
	[ "$kind" = token ] || out=$(token_of "$option")
	check "$kind --$option: $wanted" diff -b <(echo "$wanted") <(row_of "$out" "$option")
done <<<"$rows"

for prefix in "it's a b/" 'größe/日本/' 'a\b/' 'x" { policy = "write" } key_prefix "'; do
	path=kv/$(jq -rn --arg prefix "$prefix" '$prefix | @uri')a
	request "$token" PUT "$path" -d 1 >/dev/null
	for row in read:403 write:200 key:200; do
		client token odd "--${row%:*}-prefix" "$prefix"
		check "--${row%:*}-prefix $prefix stays text" test "200 ${row#*:} 403" = \
			"$(status_of "$out" GET "$path") $(status_of "$out" PUT "$path") $(status_of "$out" GET kv/shop/a)"
		client token odd --remove
	done
done

# -------------------------------------------------------------------------------------- revocation and expiry
check 'the client agents start' kube rollout status daemonset consul-agent --timeout 10m
addresses=$(kube get pods -o 'jsonpath={.items[*].status.podIP}')
check 'there are three servers and three agents' test "$(wc -w <<<"$addresses")" = 6
everywhere() { local address; for address in $addresses; do "$@" || return; done; }

# A slow machine may need more than one token to reach all agents within the token's lifetime.
use_brief_token() { client token brief --read-prefix shop/ --expires 1m && brief=$out && everywhere responds 200 "$brief" GET kv/shop/a; }
check 'a token with an expiry works everywhere' until_true 300 use_brief_token
client token read-prefix
revoked=("$out" "$(token_of read-prefix)")
for each in "${revoked[@]}"; do check 'a token works everywhere' everywhere responds 200 "$each" GET kv/shop/a; done
client token read-prefix --remove
client app read-prefix --remove
for each in "${revoked[@]}"; do check 'every server and agent rejects the revoked token' until_true 300 everywhere is_rejected "$each"; done
check 'every server and agent rejects the expired token' until_true 300 everywhere is_rejected "$brief"
check 'the list marks the expired token' until_true 60 is_listed brief '.status == "expired"'
client token brief
expect 'the next token also expires' 0 'The token expires at' 'read keys that start with shop/'

client token month --read-prefix shop/ --expires 30d
if [ "$code" = 0 ]; then
	check 'this Consul allows 30 days' is_listed month '(.expires | fromdate) - (.created | fromdate) == 30 * 86400'
else
	expect 'this Consul limits the lifetime' 1 '--expires 24h'
	check 'the failure leaves no client' lacks month "$KUBECTL_CONSUL" client list -n "$namespace"
fi
client token day --read-prefix shop/db/ --expires 24h
day=$out
client token day --expires 1h
expect 'another expiry is refused' 4
client token day --read-prefix shop/db/ --write-prefix day/ --expires 1d
check 'a second run prints the same token' test "$out" = "${day:-none}"
check 'it adds the new option and keeps the expiry' is_listed day \
	'.permissions == "reads keys shop/db/; writes keys day/" and (.accessors | length) == 1 and .expires'
check 'the agents are listed' is_listed agent '.status == "ok"'

needs_browser
"$KUBECTL_CONSUL" ui -n "$namespace" >"$scratch/ui" 2>&1 &
at_exit "kill $!"
ui_address() { grep -om 1 'http://[^ ]*' "$scratch/ui"; }
until_true 120 ui_address
check 'the token browses to its key in the web UI' \
	env BROWSE_KEY=shop/db/host python3 tests/e2e/support/browser.py "$(ui_address)" "$scratch/ui.png" <<<"$day"
