# shellcheck shell=bash
# https://github.com/hashicorp/consul-k8s/issues/1605
# The Secret with the management token is left from a former installation. The servers work, but answer that token with
# "ACL not found".
# shellcheck disable=SC2154,SC2034

cause=CON205
says=(0 'CON205' 'Consul does not recognize the token in secret/' 'next kubectl consul deploy --reset-acls')

is_refused() { [[ $(consul_in consul-0 acl token read -self 2>&1) == *'ACL not found'* ]]; }

make_state() {
	deploy_ours --acls &&
		real=$(secret_of consul-acl-bootstrap token) &&
		put_secret consul-acl-bootstrap token "$(</proc/sys/kernel/random/uuid)" &&
		read_token &&
		until_true 120 is_refused
}

cure() { put_secret consul-acl-bootstrap token "$real" && read_token; }
