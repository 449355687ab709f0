#!/usr/bin/env bash
# ACLs are enabled on three running servers while a client writes, and no acknowledged write is lost. The client gets a token
# before requests without a token are refused. stages.sh enables TLS.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
needs_default_timers

the_rest_is_long 'ACLs turned on'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo '# skipped: only pods of the lab are reached by their addresses'; exit 0; }

anonymous() { in_pod consul-0 consul kv put anonymous "$1"; }

new_namespace security-on
must_deploy
measure_start -t "$scratch/late"

one_second=1000
client_gets_token() {
	read_token
	[ -n "$token" ] && (umask 077 && echo "$token" >"$scratch/late") && consul_in consul-0 acl token read -self
}

measure_skip
plugin deploy -n "$namespace" --acls --timeout 9m
expect 'deploy --acls in a running cluster' 0 'enable ACLs with the default policy allow' 'ACLs bootstrapped' 'HEALTHY' '3/3 voters' \
	'requests without an ACL token can still'
check 'three voters' exactly 3
measured 'ACLs are turned on' "$one_second"
check 'the client gets a token' until_true 30 client_gets_token
check 'a client without a token still writes' anonymous 1
plugin deploy -n "$namespace"
expect 'a second deploy changes nothing' 0 'statefulset.apps/consul unchanged' 'requests without an ACL token can still'

# ------------------------------------------- the policy deny, while a program runs through exec --local

mkdir "$scratch/bin"
copy_from_pod consul-0 /bin/consul "$scratch/bin/consul" && chmod +x "$scratch/bin/consul"
locally() { PATH=$scratch/bin:$PATH CONSUL_HTTP_ADDR=127.0.0.1:1 CONSUL_HTTP_SSL=true "$KUBECTL_CONSUL" exec -n "$namespace" --local -- "$@"; }
check 'the local consul writes a key' locally consul kv put greeting hello
check 'and reads it' test "$(locally consul kv get greeting)" = hello

# One program for the whole restart. Consul itself may fail a request when its leader changes: each gets a second try,
# once there is a leader again.
cat >"$scratch/rounds" <<'END'
round=0
once() { consul kv put round "$round" >/dev/null && [ "$(consul kv get round)" = "$round" ]; }
await_leader() {
	for _ in $(seq 40); do
		sleep 3
		consul kv get round 2>&1 | grep -q 'response code: 500' || break
	done
}
until [ -e "$1/stop" ]; do
	round=$((round + 1))
	once || { echo "again: $round" && await_leader && once; } || exit 1
	echo "$round" >"$1/round"
	sleep 1
done
round=last && once && exit 7
END
locally sh "$scratch/rounds" "$scratch" >"$scratch/local" 2>&1 &
local_pid=$!
check 'a program runs' until_true 120 test -s "$scratch/round"
is_in_no_argument() { [ -n "$token" ] && [[ $(cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\0' ' ') != *"$token"* ]]; }
check 'the token is in no argument' is_in_no_argument
measure_skip
plugin deploy -n "$namespace" --acl-default-policy deny --timeout 9m
expect 'deploy --acl-default-policy deny' 0 'requests without a token are refused' 'HEALTHY' '3/3 voters'
measured 'requests without a token are refused' "$one_second"
check 'a client without a token cannot write' fails_with '[Pp]ermission denied' anonymous 2
touch "$scratch/stop"
wait "$local_pid"
code=$?
check "the program wrote and read in $(cat "$scratch/round") rounds, and its exit code is ours" test "$code" = 7
sed 's/^/#   /' "$scratch/local"
measure_stop
