#!/usr/bin/env bash
# Access that differs from the record: what `client list` and `health --deep` report, and what their advice leads to.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/access/lib.sh
source "$(dirname "$0")/../support/access/lib.sh"
# shellcheck source=tests/e2e/support/evidence/lib.sh
source "$(dirname "$0")/../support/evidence/lib.sh"

new_namespace drift
must_deploy --replicas 1 --acls --no-tls
read_token
address=$(ip_of consul-0)
anonymous=00000000-0000-0000-0000-000000000002

advice_for() { # CODE
	plugin health --deep -n "$namespace" -o json
	jq -er --arg code "$1" '.findings[] | select(.code == $code) | .command' <<<"$out"
}
reports_none() { # PATTERN
	plugin health --deep -n "$namespace" -o json
	jq -e --arg codes "$1" '[.findings[].code] | debug | all(test($codes) | not)' <<<"$out"
}
list_has() { client list -o json "${@:2}" && jq -e "$1" <<<"$out"; } # CONDITION [OPTION...]
write() { request "$token" PUT "acl/$1" --fail -d "$2" >/dev/null; }  # PATH JSON

# -------------------------------------------------------------------------------------------- the anonymous token
write policy '{"Name": "reader", "Rules": "key_prefix \"\" { policy = \"read\" }"}'
write policy '{"Name": "writer", "Rules": "key_prefix \"shop/\" { policy = \"write\" }"}'
write role '{"Name": "writers", "Policies": [{"Name": "writer"}]}'
writes_without_token() { curl -sS --noproxy '*' -m 60 -X PUT -d 1 "http://$address:8500/v1/kv/shop/a" | grep -x true; }
is_closed() { # POLICIES
	! writes_without_token && reports_none CON662 &&
		list_has ".anonymous | .canWrite == false and .access.policies == $1" &&
		lacks placeholder request "$token" GET acl/policies
}
open_and_follow() { # NAME TOKEN
	write "token/$anonymous" "$2"
	check "$1: a request without a token writes" writes_without_token
	check "$1: the list says so" list_has '.anonymous | .canWrite and .status == "extra-permissions"'
	check "$1: the advice runs" run_printed "$(advice_for CON662)"
}
check 'a new cluster is closed' is_closed '[]'
open_and_follow management '{"Policies": [{"Name": "global-management"}]}'
check 'CON662: the only policy is detached' is_closed '[]'
open_and_follow mixed '{"Policies": [{"Name": "reader"}, {"Name": "writer"}], "ServiceIdentities": [{"ServiceName": "web"}]}'
check 'CON662: the policy that only reads is kept' is_closed '["reader"]'
open_and_follow role '{"Policies": [{"Name": "reader"}], "Roles": [{"Name": "writers"}]}'
check 'CON662: the only role is detached' is_closed '["reader"]'

# ------------------------------------------------------------------------------------------------ an older record
client token ci --write-prefix prod/
kube get configmap consul-clients -o json | jq 'del(.metadata | .uid, .resourceVersion)' >"$scratch/record"
client token ci --remove
client token ci --read-prefix prod/
newer=$out
kube replace --force -f "$scratch/record" >/dev/null
check 'the list marks the older record' is_listed ci '.status == "record-outdated"'
check 'health does not call the revoked token lost' reports_none CON659
check 'the advice of CON663 runs' run_printed "$(advice_for CON663)"
check 'CON663: the record is up to date' reports_none 'CON659|CON663'
check 'no token of the client may write' is_listed ci '.status == "ok" and .access.write == [] and .access.read == ["prod/"]'
check 'the newer token still works' responds 404 "$newer" GET kv/prod/a

# ------------------------------------------------------------------------------ a token that may only read the ACLs
client app web --read-prefix web/
write policy '{"Name": "auditor", "Rules": "acl = \"read\"\noperator = \"read\"\nagent_prefix \"\" { policy = \"read\" }\nnode_prefix \"\" { policy = \"read\" }"}'
client token audit --policy auditor
echo "$out" >"$scratch/audit"
check 'hidden secrets change no status' list_has '[.items[].status] | unique == ["ok"]' --token-file "$scratch/audit"
kube patch secret consul-acl-bootstrap --type json -p '[{"op": "remove", "path": "/data/token"}]' >/dev/null
plugin deploy -n "$namespace" --reset-acls
read_token
in_use=$(request "$token" GET acl/token/self | jq -er .AccessorID)
check 'the management token of a reset is not among the others' list_has "all(.others[]; .accessor != \"$in_use\")"
check 'that also holds with hidden secrets' list_has "all(.others[]; .accessor != \"$in_use\")" --token-file "$scratch/audit"
