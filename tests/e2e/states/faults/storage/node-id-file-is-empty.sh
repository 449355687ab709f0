# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/3489
# Adapted. A hard stop has left the file node-id of one server empty. That server does not start.
# shellcheck disable=SC2154,SC2034

cause=CON107
says=(3 'cause Consul reports: .*node-id is invalid' 'next kubectl consul replace')

make_state() {
	deploy_ours &&
		choose_follower &&
		in_pod "$follower" sh -c ': >/consul/data/node-id' &&
		interrupt "$follower" &&
		until_true 180 log_has "$follower" 'uuid string is wrong length'
}

cure() { destroy "$follower"; }
