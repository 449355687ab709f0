# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/719
# Adapted. The gossip key was changed with consul keyring, but not in the Secret. A server with a new volume starts with
# the former key, and cannot join.
# shellcheck disable=SC2154,SC2034

cause=CON312
says=(3 'CON312 consul-. has a different gossip key' 'next kubectl exec .*keyring')

make_state() {
	local former id
	current=$(openssl rand -base64 32)
	deploy_ours &&
		former=$(secret_of consul-gossip 'gossip\.json' | jq -er .encrypt) &&
		until_true 120 consul_in consul-0 keyring -install="$current" &&
		until_true 120 consul_in consul-0 keyring -use="$current" &&
		until_true 120 consul_in consul-0 keyring -remove="$former" &&
		choose_follower &&
		id=$(node_id "$follower") &&
		destroy "$follower" &&
		until_true 300 is_another "$follower" "$id" &&
		until_true 180 on_any log_has 'No installed keys could decrypt'
}

cure() { put_secret consul-gossip gossip.json "{\"encrypt\": \"$current\"}" && destroy "$follower"; }
