# shellcheck shell=bash
# Updates of a release that are tested with both versions of Helm. Each uses the Helm commands that the plugin prints.
# shellcheck source=tests/e2e/support/helm/lib.sh
source "$(dirname "$0")/../support/helm/lib.sh"

first_is_back() { grep -q 'step 2' "$scratch/restart"; }

interrupted_update() {
	local before
	check "Helm $major holds back a setting" set_values server.updatePartition=3,server.logLevel=warn
	before=$(as_owned)
	kc health --wait --timeout 6m # a server that could not start before has the new ConfigMap now
	interrupt_restart first_is_back
	check "Helm $major: health says that restart was interrupted" until_true 300 now_says 'CON545 .*has not reached' health
	kc_until 0 restart --dry-run
	expect "Helm $major: restart has a plan" 0 ' replace '
	check "Helm $major: restart leaves out the updated server" test "$(grep -c ' replace ' <<<"$out")" -lt 3
	kc restart --yes --timeout 15m
	expect "Helm $major: the same command continues" 0 'all servers are updated and voting'
	check "Helm $major: the object is as Helm left it" diff <(echo "${before:?}") <(as_owned)
	finish_update 'a setting'
}

finish_update() { # WHAT
	local before
	before=$(pod_uids)
	check "Helm $major, $1: the last upgrade works" follow_advice
	kc_until 0 health
	expect "Helm $major, $1: the cluster is healthy" 0
	check "Helm $major, $1: it restarts no server" test "${before:?}" = "$(pod_uids)"
	check "Helm $major, $1: health has no word of the owner" does_not_say 'CON523|CON54[2-5]'
	measured "Helm $major, $1"
}

only_helm_manages() { as_owned | jq -r '.managers[].manager' | sort -u | diff - <(echo helm); }

scale_to() { # NUMBER
	kc scale "$1" --yes --timeout 15m
	expect "Helm $major: scale $1" 0 "has $1 servers, all voting"
	check "Helm $major takes the number $1" follow_advice
	kc restart --yes --timeout 15m
	expect "Helm $major: restart rolls out the new checksum" 0 'all servers are updated and voting'
	check "Helm $major has all its fields back" only_helm_manages
	finish_update "$1 servers"
}
