# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/5472
# The token that the servers' agents use is deleted. They can no longer update their own nodes.
# shellcheck disable=SC2154,SC2034

cause=CON136
says=(0 'CON136' 'cause Consul does not recognize the agent.s own ACL token' 'ACL not found' 'next kubectl consul deploy')

make_state() {
	deploy_ours --acls && read_token &&
		consul_in consul-0 acl token delete -id \
			"$(consul_in consul-0 acl token list | awk '/^AccessorID/ { id = $2 } / - kubectl-consul-agent$/ { print id }')"
}

cure() { follow_advice; }
