#!/usr/bin/env bash
# Real servers load the snapshot that a restore builds, restart with it, and save it again. The data comes from the same
# cluster, from another cluster, from the oldest supported Consul, and from a cluster without ACLs.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"
# shellcheck source=tests/e2e/support/access/lib.sh
source "$(dirname "$0")/../support/access/lib.sh"

# The tokens, by the name of their cluster. "current" is newer than the cluster's snapshot, and "revoked" is in it.
declare -A management saved current revoked

issue_token() { succeeds client token "$1" --write-prefix shop/ && echo "$out"; } # NAME
restore() { ours snapshot restore "$scratch/$1.snap" --yes "${@:2}"; }           # CLUSTER [OPTION…]
owner_is() { [ "$(request "${token:-anonymous}" GET 'kv/shop/owner?raw')" = "$1" ]; }
set_owner() { responds 200 "${token:-anonymous}" PUT kv/shop/owner -d "$1"; }
accepts() { local each; for each; do responds 200 "$each" PUT kv/shop/a || return; done; } # TOKEN…
rejects() { local each; for each; do is_rejected "$each" || return; done; }                # TOKEN…

# Older versions of Consul list no secrets.
list_acls() { request "$token" GET acl/tokens | jq -eS 'sort_by(.AccessorID)' && request "$token" GET acl/policies | jq -eS 'sort_by(.ID)'; }
has_unique_policy_names() { request "$token" GET acl/policies | jq -e 'map(.Name) | length > 0 and length == (unique | length)'; }

start_cluster() { # NAME OPTION…
	new_namespace "sources-$1"
	given deploy_ours --replicas 1 --no-tls "${@:2}"
	read_token
	address=$(ip_of consul-0)
	given eventually set_owner "$1"
}

start_with_acls() { # NAME [OPTION…]
	start_cluster "$@" --acls
	management[$1]=$token saved[$1]=$(issue_token saved) revoked[$1]=$(issue_token revoked)
	given succeeds snapshot save "$scratch/$1.snap"
	given succeeds client token revoked --remove
	current[$1]=$(issue_token current)
	given set_owner changed
}

serves() { address=$(ip_of consul-0) && owner_is "$1"; }
saves_again() {
	succeeds snapshot save "$scratch/again.snap" --overwrite && grep -E "^ACL tokens +$(request "$token" GET acl/tokens | jq length)$" <<<"$out"
}

# CONDITION is shell code that checks the tokens.
check_restored() { # WHAT OWNER CONDITION
	expect "$1: the restore succeeds" 0 '^snapshot restored'
	restored=$out
	check "$1: the cluster has the data" owner_is "$2"
	check "$1: only the intended tokens work" eval "$3"
	check "$1: no two policies have the same name" has_unique_policy_names
	list_acls >"$scratch/acls"
	given delete_pods consul-0
	check "$1: the restarted server has the data" eventually serves "$2"
	check "$1: it has the same ACLs" eval "list_acls | diff '$scratch/acls' - && $3"
	check "$1: it saves a snapshot" eventually saves_again
}

has_own_tokens() { accepts "${management[$1]}" "${saved[$1]}" "${current[$1]}" && rejects "${revoked[$1]}"; } # CLUSTER
has_tokens_of() { accepts "${management[$1]}" "${saved[$1]}"; }                                               # CLUSTER
has_no_token_of() { rejects "${management[$1]}" "${saved[$1]}" "${revoked[$1]}"; }                            # CLUSTER

within_cluster() { # CLUSTER
	local other
	other=$(request "$token" PUT acl/token -d '{"Policies": [{"Name": "global-management"}]}' | jq -r .SecretID)
	restore "$1" --no-undo
	check_restored "within $1" "$1" "has_own_tokens $1 && accepts $other"

	given succeeds snapshot save "$scratch/later.snap" --overwrite
	given lose_token "$other"
	restore later --no-undo
	expect "within $1: the plan counts a deleted token" 0 'has 1 token that the cluster does not have'
	check "within $1: that token stays deleted" rejects "$other"
	restore later --no-undo --restore-acls
	expect "within $1: --restore-acls names that token" 0 'These management tokens become valid'
	check_restored "within $1, with --restore-acls" "$1" "has_own_tokens $1 && accepts $other"
}

# Follows one of the commands that the refusal prints.
choose() { # CLUSTER LABEL
	restore "$1"
	expect "a snapshot of $1 is refused" 4 'is of other servers'
	has_hint_after "$2" 'consul snapshot restore' >/dev/null
	code=0
	out=$(follow) || code=$?
}

from_cluster() { # CLUSTER
	given set_owner staging
	choose "$1" 'to copy only its data'
	check_restored "the data of $1" "$1" "has_own_tokens staging && has_no_token_of $1"

	given set_owner staging
	choose "$1" 'to rebuild that cluster'
	check_restored "the data and the ACLs of $1" "$1" "has_own_tokens staging && has_tokens_of $1"
	out=$restored err=''
	check "the printed undo removes the tokens of $1" eval "has_hint_after 'To undo the restore' 'consul snapshot restore' &&
		follow && owner_is staging && has_own_tokens staging && has_no_token_of $1"
}

start_cluster open
given succeeds snapshot save "$scratch/open.snap"
drop_namespace

start_with_acls oldest --image "$(tests/lab/lab consul old)"
within_cluster oldest
drop_namespace

start_with_acls production
within_cluster production
drop_namespace

start_with_acls staging
given succeeds snapshot schedule --schedule '0 0 1 1 *' --verify=false --storage-size 100Mi
from_cluster production
from_cluster oldest
restore open --no-undo
check_restored 'a snapshot without ACLs' open 'has_own_tokens staging'
