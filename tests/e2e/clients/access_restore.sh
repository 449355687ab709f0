#!/usr/bin/env bash
# Access follows the record: real requests with each token before and after restores, with and without the plugin.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/access/lib.sh
source "$(dirname "$0")/../support/access/lib.sh"
# shellcheck source=tests/e2e/support/evidence/lib.sh
source "$(dirname "$0")/../support/evidence/lib.sh"
# shellcheck source=tests/e2e/support/formats/lib.sh
source "$(dirname "$0")/../support/formats/lib.sh"

use_cluster() { namespace=$1 && read_token && address=$(ip_of consul-0); }
restore() { plugin snapshot restore "$scratch/$1.snap" -n "$namespace" --yes --no-undo "${@:2}"; } # SNAPSHOT [OPTION...]
accessor_of() { request "$1" GET acl/token/self | jq -er .AccessorID; }
edit_description() { # TOKEN
	responds 200 "$token" PUT "acl/token/$(accessor_of "$1")" -d "$(request "$1" GET acl/token/self | jq '.Description = "ticket 4711"')"
}
commands_for() { # CODE
	plugin health --deep -n "$namespace" -o json
	jq -er --arg code "$1" '[.findings[] | select(.code == $code) | .command] | if length > 0 then .[] else null end' <<<"$out"
}
agrees_with_record() {
	plugin health --deep -n "$namespace" -o json &&
		jq -e '[.findings[] | select(.code | test("CON65[89]")) | .message] | debug | length == 0' <<<"$out"
}

new_namespace staging
staging=$namespace
must_deploy --replicas 1 --acls --no-tls
new_namespace production
production=$namespace
must_deploy --replicas 1 --acls --no-tls --metrics
use_cluster "$production"
for key in shop/a other/a; do request "$token" PUT "kv/$key" -d 1 >/dev/null; done

# ------------------------------------------------------------------------------------------------- --read-only
count_of() { request "$1" GET "$2" | jq length; }
row_of() { # TOKEN NAME
	echo "$(status_of "$1" GET kv/shop/a) $(status_of "$1" GET kv/other/a) $(status_of "$1" PUT kv/shop/b)" \
		"$(count_of "$1" catalog/nodes) $(count_of "$1" catalog/service/consul) $(status_of "$1" GET acl/tokens) $(status_of "$1" GET snapshot)" \
		"$(status_of "$1" PUT agent/service/register -d "{\"Name\": \"$2\"}")"
}
#                                   shop other put nodes services tokens snapshot register
rows='token all  -                   200 200   403 1     1        403    403      403
      token some --read-prefix=shop/ 200 403   403 1     1        403    403      403
      app   none -                   403 403   403 1     1        403    403      403
      app   view --read-prefix=shop/ 200 403   403 1     1        403    403      403'
check_read_only() { # WHEN
	local kind name option wanted
	while read -r kind name option wanted; do
		[ "$option" != - ] || option=''
		client "$kind" "$name" --read-only ${option:+"$option"}
		[ "$kind" = token ] || out=$(token_of "$name")
		check "$1: $kind --read-only $option: $wanted" diff -b <(echo "$wanted") <(row_of "$out" "$name")
	done <<<"$rows"
}
check_read_only 'before a restore'

# -------------------------------------------------------------------------------------------- the snapshot
declare -A revoked extended
client token ci --write-prefix shop/ && revoked[ci]=$out
client token edited --write-prefix shop/ && revoked[edited]=$out
client app gone --write-prefix shop/ && revoked[app]=$(token_of gone)
client machine vm1 "$scratch/vm1" && revoked[machine]=$(jq -r .acl.tokens.agent "$scratch/vm1/agent-secrets.json")
plugin ui -n "$namespace" --create-token && revoked[ui]=$(secret_of consul-ui-token token)
client app web --write-prefix first/ && extended[web]=$(token_of web)
client token brief --read-prefix shop/ --expires 1m
for each in 11991bd8 fe68de94; do
	use_release "$each" || continue
	for name in "kept-$each" "gone-$each"; do KUBECTL_CONSUL=$released client app "$name" --key-prefix first/; done
	extended[kept-$each]=$(token_of "kept-$each") revoked[gone-$each]=$(token_of "gone-$each")
	check "a client of $each is listed" is_listed "kept-$each" '.status == "ok" and (.permissions | contains("writes keys first/"))'
done
if use_release 11991bd8; then
	KUBECTL_CONSUL=$released client token old --read-prefix shop/
	revoked[old]=$out
	KUBECTL_CONSUL=$released client token hidden --read-prefix hidden/
	hidden=$out
	edit_description "$hidden"
	client token hidden --remove
	expect 'an edited token of 11991bd8 fails the removal' 4 'is still valid'
	check 'the printed deletion runs' run_printed "$(grep -o 'kubectl consul exec.*' <<<"$err")"
	client token hidden --remove
	expect 'the removal then succeeds' 0
	check 'the edited token of 11991bd8 is revoked' is_rejected "$hidden"
	client token old --read-prefix shop/ --write-prefix shop/
	check 'a token of 11991bd8 is kept and extended' test "$out $(status_of "$out" PUT kv/shop/b)" = "${revoked[old]} 200"
fi
for name in "${!revoked[@]}"; do check "$name works before its removal" responds 200 "${revoked[$name]}" GET acl/token/self; done
check 'a description is edited' edit_description "${revoked[edited]}"
plugin snapshot save "$scratch/early.snap" -n "$namespace"

for name in ci edited ${revoked[old]:+old}; do client token "$name" --remove; done
for name in gone gone-11991bd8 gone-fe68de94; do client app "$name" --remove; done
client machine vm1 --remove
plugin ui -n "$namespace" --revoke-token
client token ci --read-prefix shop/
ci=$out
for name in "${!extended[@]}"; do client app "$name" --write-prefix first/ --write-prefix second/ --yes; done
client token late --read-prefix shop/
late=$out
client prometheus
plugin ui -n "$namespace" --create-token
check 'the description of a newer token is edited' edit_description "$late"

all_are_rejected() { local name; for name in "${!revoked[@]}"; do is_rejected "${revoked[$name]}" || { echo "$name" && return 1; }; done; }
have_both_prefixes() {
	local name
	for name in "${!extended[@]}"; do
		responds 200 "${extended[$name]}" PUT kv/first/a && responds 200 "${extended[$name]}" PUT kv/second/a &&
			responds 403 "${extended[$name]}" PUT kv/shop/a || return
	done
}
only_reads() { responds 200 "$1" GET kv/shop/a && responds 403 "$1" PUT kv/shop/a; }
check_access() { # WHEN
	check "$1: every revoked token is rejected" all_are_rejected
	check "$1: the applications have both prefixes" have_both_prefixes
	check "$1: the new token of ci only reads" only_reads "$ci"
	check "$1: the newer token only reads" only_reads "$late"
	check "$1: health finds no difference" agrees_with_record
}
reissue() { client token ci && ci=$out && client token late && late=$out; }
check_access 'before a restore'

# ------------------------------------------------------------------------------------------------- restores
restore early
expect 'a restore keeps the ACLs' 0 'The ACLs stay as they are'
check_access 'after a restore'
restore early --restore-acls
expect 'the plan counts the revoked tokens' 0 "Tokens that stay revoked: ${#revoked[@]}\."
check 'the snapshot is of this cluster' lacks 'other servers' echo "$out"
check_access 'after --restore-acls'

check 'a snapshot is restored without the plugin' responds 200 "$token" PUT snapshot --data-binary "@$scratch/early.snap"
check 'the revoked token writes again' until_true 120 responds 200 "${revoked[ci]}" PUT kv/shop/b
check 'the list marks it' is_listed edited '.status == "revoked-token-valid"'
check 'the list marks the missing prefix' is_listed web '.status == "permissions-missing"'
check 'the advice of CON658 runs' run_printed "$(commands_for CON658)"
check 'CON658: the printed commands revoke the tokens again' all_are_rejected
check 'the advice of CON659 runs' run_printed "$(commands_for CON659)"
check 'CON659: the printed commands repair the access' agrees_with_record
reissue
check_access 'after the advice'

destroy consul-0
has_leader() { address=$(ip_of consul-0) && request none GET status/leader | grep 8300; }
until_true 300 has_leader
restore early
expect 'a restore after a loss names the lost tokens' 0 'because the cluster has lost its own' 'kubectl consul client token late'
check 'its commands run' run_printed "$(grep -E '^ +kubectl consul (client|ui)' <<<"$out")"
all_are_listed_ok() { client list -o json && jq -e 'all(.items[]; .status == "ok" or .name == "brief")' <<<"$out"; }
check 'the commands after a restore repair every client' all_are_listed_ok
reissue
check_access 'after a loss'
is_registered() { [ "$(count_of "$token" catalog/service/consul)" = 1 ]; }
check 'the server registers again' until_true 300 is_registered
check_read_only 'after a loss'

# -------------------------------------------------------------------------------------- expiry and history
check 'an expired token is shown as expired' until_true 300 is_listed brief '.status == "expired" and .expires'
client token short --read-prefix shop/ --expires 2m
short=$out
is_replaced() { client token short --expires 2m && [ "$code" = 0 ] && [ "$out" != "$short" ]; }
check 'a token that is nearly expired is replaced' until_true 300 is_replaced
check 'the next token has the same permissions' only_reads "$out"
next=$out
client token short --remove
for each in "$short" "$next"; do check '--remove revokes both' is_rejected "$each"; done
plugin history -n "$namespace" -o json
expect 'history shows grants and revocations' 0 'granted access for ci: --write-prefix shop/' 'revoked access for ci' \
	'changed access for app web'

pids=() rivals=()
for i in 1 2 3; do
	"$KUBECTL_CONSUL" client token "both$i" -n "$namespace" --read-prefix shop/ &>/dev/null &
	pids+=($!)
	"$KUBECTL_CONSUL" client app web -n "$namespace" --write-prefix "part$i/" --yes &>"$scratch/part$i" &
	rivals+=($!)
done
for pid in "${pids[@]}"; do check 'a concurrent run for another client succeeds' wait "$pid"; done
for i in 1 2 3; do
	wait "${rivals[i - 1]}" || check 'a concurrent run for one client fails only by a conflict' grep 'has just changed' "$scratch/part$i"
done
record=$(kube get configmap consul-clients -o json)
for i in 1 2 3; do
	check 'concurrent runs lose no update' jq -e --arg i "$i" '.data | any(.[]; contains("{\"client\":\"token.both\($i)\""))' <<<"$record"
done
check 'the application has the access of one run' is_listed web '.access.write | length == 1'
client app web --write-prefix first/ --write-prefix second/ --yes
check 'the record has no secret' lacks "$(request "$token" GET acl/tokens | jq -r 'map(.SecretID) | join("|")')" echo "$record"

# ------------------------------------------------------------------------------------------- another cluster
plugin snapshot save "$scratch/production.snap" -n "$namespace"
management=$(accessor_of "$token")
use_cluster "$staging"
restore production --restore-acls
expect 'the plan warns of the other cluster' 0 'the snapshot is of other servers' 'These management tokens become valid' "- .*${management:0:8}"
restore production --dry-run
expect 'the next restore needs a choice again' 4 'is of other servers'
check 'the list marks the copy' is_listed ci '.status == "copied"'
check "the list has the other cluster's management token" jq -e --arg id "$management" '.others[0] | .accessor == $id and .management' <<<"$out"
client token ci
staged=$out
check 'staging issues its own token' only_reads "$staged"
for name in "${!extended[@]}"; do
	client app "$name" --remove
	expect "the copy of $name is removed" 0 'stays valid there'
	check "the copy of $name is revoked" is_rejected "${extended[$name]}"
done
use_cluster "$production"
check "staging's token does not work in production" is_rejected "$staged"
check "production's Secret is unchanged" test "$(token_of web)" = "${extended[web]}"
check_access 'after the copy'

kube delete configmap consul-clients >/dev/null
restore production --restore-acls
check 'without the record, a restore revokes nothing' have_both_prefixes
client token ci
check 'without the record, a client keeps its token' test "$out" = "$ci"
