#!/usr/bin/env bash
# Snapshots: saved, lost, restored. All claims and all Secrets are lost between the two. With ACLs and TLS.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

new_namespace snapshot
must_deploy --acls
"$KUBECTL_CONSUL" exec -n "$namespace" kv put greeting hello >/dev/null
"$KUBECTL_CONSUL" exec -n "$namespace" -- acl token create -policy-name global-management -format json >"$scratch/token.json"
own_token=$(sed -n 's/.*"SecretID": "\(.*\)".*/\1/p' "$scratch/token.json")

plugin snapshot save -n "$namespace" "$scratch/consul.snap"
expect 'save tells what it has saved' 0 '^snapshot saved: ' '^index +[0-9]+$' '^keys +1$' '^ACL tokens +5$'
check 'only the user may read it' test "$(stat -c %a "$scratch/consul.snap")" = 600
plugin snapshot save -n "$namespace" "$scratch/consul.snap"
expect 'an existing file is not overwritten' 1 'already exists'
plugin snapshot save -n "$namespace" "$scratch/consul.snap" --overwrite
expect 'but if that is asked for' 0 '^snapshot saved: '
check 'standard output gets the same' grep -q '^keys  *1$' <("$KUBECTL_CONSUL" snapshot save -n "$namespace" - 2>/dev/null |
	"$KUBECTL_CONSUL" snapshot inspect -)
head -c 1000 "$scratch/consul.snap" >"$scratch/half.snap"
plugin snapshot inspect "$scratch/half.snap"
expect 'a damaged file is named as such' 1 'half.snap is damaged'
plugin snapshot restore -n "$namespace" "$scratch/half.snap" --yes
expect 'and is not restored' 1 'half.snap is damaged'
plugin snapshot restore -n "$namespace" "$scratch/consul.snap" --yes
expect 'without a schedule, a restore over data is refused' 4 '--snapshot FILE' '--no-undo'
plugin snapshot restore -n "$namespace" "$scratch/consul.snap" --yes --no-undo
expect 'the complete file is restored' 0 '^snapshot restored: ' '^HEALTHY'

the_rest_is_long 'a restore into a new cluster'

plugin uninstall -n "$namespace" --yes --delete-data --delete-keys
expect 'all claims and keys are lost' 0 'persistentvolumeclaim/data-consul-2 deleted' 'secret/consul-acl-bootstrap deleted'
must_deploy --acls
read_token
check 'a new installation is not reported as a loss' until_true 300 lacks 'CON12[45]' "$KUBECTL_CONSUL" health -n "$namespace" -o json
plugin snapshot restore -n "$namespace" "$scratch/consul.snap" --restore-acls
expect 'restore shows what it replaces, and asks' 1 '^keys +0 +1$' '^ACL tokens +4 +5$' 'nothing was changed'
plugin snapshot restore -n "$namespace" "$scratch/consul.snap" --restore-acls --yes --snapshot "$scratch/before.snap"
expect 'it saves the present data, restores, and the cluster is healthy' 0 '^snapshot saved: ' '^snapshot restored: ' '^HEALTHY'
plugin exec -n "$namespace" kv get greeting
expect 'the key is there; the token in the Secret works' 0 '^hello$'
CONSUL_HTTP_TOKEN=$own_token plugin exec -n "$namespace" kv get greeting
expect "so does the user's own" 0 '^hello$'
check 'the Secret has the same token as before' test "$(secret_of consul-acl-bootstrap token)" = "$token"
managers() { consul_in consul-0 acl token list -format json | jq '[.[] | select(.Policies[0].Name == "global-management")] | length'; }
check "the only management tokens are the snapshot's two and this one" test "$(managers)" = 3
in_catalog() { # each server with the address of its present pod
	consul_in consul-0 catalog nodes | awk 'NR > 1 { print $1, $3 }' | sort >"$scratch/nodes" || return
	kube get pods -l app.kubernetes.io/component=server \
		-o jsonpath='{range .items[*]}{.metadata.name} {.status.podIP}{"\n"}{end}' | sort | diff - "$scratch/nodes"
}
check 'the catalog has the servers that run now' until_true 90 in_catalog

check 'the key is changed' consul_in consul-0 kv put greeting later
plugin snapshot restore -n "$namespace" "$scratch/consul.snap" --restore-acls=false --yes --via exec --no-undo
expect 'restore --via exec' 0 '^keys +1 +1$' '^snapshot restored: ' '^HEALTHY'
check 'the key is as it was saved' test "$(consul_in consul-0 kv get greeting)" = hello
