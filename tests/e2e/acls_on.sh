#!/usr/bin/env bash
# ACLs turned on in a running cluster with TLS, while a client writes: first requests without a token stay allowed; the
# client gets one; then all others are refused. No acknowledged write is lost.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

the_rest_is_long 'ACLs turned on'

one_second=1000

client_gets_token() {
	read_token
	[ -n "$token" ] && (umask 077 && echo "$token" >"$scratch/late") && consul_in consul-0 acl token read -self
}
anonymous() { in_pod consul-0 consul kv put anonymous "$1"; }
anonymous_is_refused() { ! anonymous 3 2>"$scratch/refused" && grep -i 'permission denied' "$scratch/refused"; }

new_namespace acls-on
deploy_ours >"$scratch/deploy" 2>&1 || { cat "$scratch/deploy"; exit 1; }
check 'deploy warns that everybody may write' grep -q '^Warning: anyone who can reach the servers can' "$scratch/deploy"
check 'a client without a token writes' anonymous 1

measure_start -e -t "$scratch/late"
measure_skip
plugin deploy -n "$namespace" --acls --timeout 9m
expect 'deploy --acls in a running cluster' 0 'enable ACLs with the default policy allow' 'ACLs bootstrapped' 'HEALTHY' '3/3 voters' \
	'requests without an ACL token can still'
check 'three voters' exactly 3
measured 'ACLs are turned on' "$one_second"
check 'the client gets a token' until_true 30 client_gets_token
check 'a client without a token still writes' anonymous 2
plugin deploy -n "$namespace"
expect 'a second deploy changes nothing' 0 'statefulset.apps/consul unchanged' 'requests without an ACL token can still'

measure_skip
plugin deploy -n "$namespace" --acl-default-policy deny --timeout 9m
expect 'deploy --acl-default-policy deny' 0 'requests without a token are refused' 'HEALTHY' '3/3 voters'
measured 'requests without a token are refused' "$one_second"
check 'a client without a token cannot write' anonymous_is_refused
plugin_until 0 health -n "$namespace"
expect 'health' 0 '^HEALTHY' '3/3 voters'
measure_stop
