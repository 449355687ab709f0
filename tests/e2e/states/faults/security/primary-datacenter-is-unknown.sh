# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/3199
# Adapted. ACLs are on, and primary_datacenter names a datacenter that the servers have no path to. Raft works, but no
# token can be made or resolved.
# shellcheck disable=SC2154,SC2034

cause=CON204
says=(3 'degraded CON204 .* cause the servers cannot reach the primary datacenter'
	'seen .*(No path to datacenter|no path was found)' 'next kubectl consul explain acl-token-unverified')

# Without the service mesh: its CA may fail to start in a former secondary, which is another fault.
apply_with_primary() { # DATACENTER [ACL-SETTINGS]
	apply_foreign . -datacenter=west "-hcl=primary_datacenter = \"$1\"" '-hcl=connect { enabled = false }' \
		"-hcl=acl { enabled = true default_policy = \"deny\" ${2:-} }"
}

make_state() {
	apply_with_primary dc1 && until_true 300 on_all has_leader && until_true 180 on_any log_has 'no path'
}

# Only as their own primary can the servers have a first token.
cure() {
	export CONSUL_HTTP_TOKEN=5e1f0000-1111-2222-3333-444455556666
	apply_with_primary west "tokens { initial_management = \"$CONSUL_HTTP_TOKEN\" agent = \"$CONSUL_HTTP_TOKEN\" }" && replace_pods
}
