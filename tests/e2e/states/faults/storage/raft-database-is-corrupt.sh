# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/15648
# Adapted. A power failure has damaged raft.db of one server. That server does not start.
# shellcheck disable=SC2154,SC2034

cause=CON120
says=(3 'CON120' 'next kubectl consul replace')

make_state() {
	deploy_ours &&
		choose_follower &&
		in_pod "$follower" sh -c 'cd /consul/data/raft && head -c 131072 /dev/zero >damaged && mv damaged raft.db' &&
		interrupt "$follower" &&
		until_true 180 log_has "$follower" 'invalid database'
}

cure() { destroy "$follower"; }
