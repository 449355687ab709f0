# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/16601
# Adapted. The network drops UDP to port 8301 between the servers. Gossip falls back to TCP.
# shellcheck disable=SC2154,SC2034

cause=CON313
says=(0 'CON313' 'UDP probes failed' 'next kubectl consul logs --errors')

make_state() {
	deploy_ours && drop_between_servers udp 8301 && until_true 180 on_all log_has 'probes failed'
}

cure() { remove_rules; }
undo() { remove_rules; }
