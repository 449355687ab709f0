# shellcheck shell=bash disable=SC2154
# What the tests of access share, after lib.sh. The servers are in $namespace, and have ACLs but no TLS.

the_rest_is_long 'giving, listing and revoking access'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: only the lab's pods are reached by their addresses" && exit 0; }

client() { plugin client "$@" -n "$namespace"; }
ip_of() { kube get pod "$1" -o 'jsonpath={.status.podIP}'; }
token_of() { namespace=${2:-$namespace} secret_of "${set_name:-consul}-app-$1" CONSUL_HTTP_TOKEN; } # APPLICATION [NAMESPACE]

# These functions send a request to the agent at $address.
request() { # TOKEN METHOD PATH [OPTION...]
	curl -sS --noproxy '*' -m 60 -H @<(echo "X-Consul-Token: ${1:?}") -X "$2" "http://$address:8500/v1/$3" "${@:4}"
}
status_of() { request "$@" -o /dev/null -w '%{http_code}'; }
responds() { diff <(echo -n "$1") <(status_of "${@:2}"); } # STATUS TOKEN METHOD PATH [OPTION...]
is_rejected() { request "$1" GET kv/shop/a | grep 'ACL not found'; }
lose_token() { responds 200 "$token" DELETE "acl/token/$(request "$1" GET acl/token/self | jq -r .AccessorID)"; }
links_of() { request "$1" GET acl/token/self | jq -ec '[.Policies[]?.Name, .ServiceIdentities[]?.ServiceName] | sort'; }

is_listed() { # NAME CONDITION
	client list -o json && echo "$out$err" && jq -e --arg name "$1" "any(.items[]; (.name // .kind) == \$name and ($2))" <<<"$out"
}
