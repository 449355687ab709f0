#!/usr/bin/env bash
# No false alarms: `health --deep` finds nothing in a healthy cluster under a writing client, nor right after failover and
# restart. RUNS is the number of checks (200).
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

the_rest_is_long 'health --deep, many times'

# What the signals of a cluster with a leader can find.
alarms='CON(13[0-4]|212|313|32[0-2]|41[45]|52[4-7])'

stays_quiet() { # NAME NUMBER
	local judged=0 healthy=0 i
	: >"$scratch/alarms"
	for ((i = 0; i < $2; i++)); do
		plugin health -n "$namespace" --deep -o 'jsonpath={.verdict}{"\n"}{range .findings[*]}{.code} {.message}{"\n"}{end}'
		[ -z "$out" ] || judged=$((judged + 1))
		[ "$code" != 0 ] || healthy=$((healthy + 1))
		grep -E "^$alarms" <<<"$out" >>"$scratch/alarms" || true
	done
	echo "# $1: $judged verdicts of $2 checks, $healthy HEALTHY"
	check "$1: there are verdicts" test "$judged" -gt 0
	check "$1: no alarm" diff /dev/null "$scratch/alarms"
}

new_namespace quiet
check 'deploy' deploy_ours
writer_start
stays_quiet 'under a writing client' "${RUNS:-200}"
writer_stop

plugin failover -n "$namespace" --yes
expect 'failover' 0
stays_quiet 'after failover' 5
plugin restart -n "$namespace" --yes
expect 'restart' 0
stays_quiet 'after restart' 5
