#!/usr/bin/env bash
# Giving, listing, repairing and revoking access on the stand-in for HashiCorp's chart.
# shellcheck source=tests/e2e/support/helm/lib.sh
source "$(dirname "$0")/../support/helm/lib.sh"
# shellcheck source=tests/e2e/support/access/lib.sh
source "$(dirname "$0")/../support/access/lib.sh"

new_namespace access-chart
install_release --set server.replicas=1
set_name=$servers address=$(ip_of "$servers-0")

client token ci --write-prefix shop/
ci=$out
check 'a token writes its keys' responds 200 "$ci" PUT kv/shop/a
client app web --read-prefix shop/
check "the application's token is deleted" lose_token "$(token_of web)"
client app web
check 'the repair restores its permissions' is_listed web '.status == "ok" and .permissions == "reads keys shop/; registers service web"'
client token ci --remove
check 'a revoked token is rejected' is_rejected "$ci"

web=$(token_of web)
plugin rotate tokens --pause=false -n "$namespace"
expect "a rotation names the chart's tokens" 0 '1 old token was revoked' "belong to HashiCorp's chart" 'the management token in secret/'
check 'the servers are known to be the only datacenter' does_not_say 'other datacenters'
check "the rotation revokes the application's token" is_rejected "$web"
check "the application's new token works" responds 200 "$(token_of web)" GET kv/shop/a
check "the chart's management token stays" responds 200 "$token" GET acl/tokens

check 'Helm removes the servers' helm uninstall m -n "$namespace" --wait
plugin_until 0 client app web --remove -n "$namespace" --name "$servers"
check 'the Secret is deleted afterward' prints_nothing kube get "secret/$servers-app-web" --ignore-not-found -o name
check 'the record keeps only the revocations' jq -e '.data | del(.log) | length == 4 and all(fromjson.state == "revoked")' \
	<(kube get configmap "$servers-clients" -o json)
