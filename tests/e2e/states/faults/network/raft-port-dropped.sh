# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/468
# Adapted. The network drops packets to port 8300 between the servers. Gossip sees all of them alive, but raft times out.
# shellcheck disable=SC2154,SC2034

cause=CON314
says=(2 'CON314 TCP connections between servers currently fail on port 8300 .* so CON402' 'next kubectl get pods')

make_state() {
	deploy_ours && drop_between_servers tcp 8300 && until_true 180 on_all has_no_leader
}

cure() { remove_rules; }
undo() { remove_rules; }
