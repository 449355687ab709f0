# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/21875
# A follower's volume is full, so it cannot append to raft.db and falls behind. In the report raft.db filled it; here
# another file does.
# shellcheck disable=SC2154,SC2034

cause=CON130
says=(3 'CON130 .*no space left on device' 'next kubectl describe pod consul-.')

write_is_not_stored() {
	in_pod consul-0 sh -c 'head -c 400000 /dev/urandom | timeout 20 consul kv put big -'
	log_has "$follower" 'failed to append.*no space left on device'
}

make_state() {
	apply_foreign 'del(.set.spec.volumeClaimTemplates)
		| pod.volumes = [{name: "data", emptyDir: {medium: "Memory", sizeLimit: "32Mi"}}]' &&
		until_true 300 all_vote &&
		choose_follower &&
		in_pod "$follower" sh -c 'head -c 34000000 /dev/zero >/consul/data/filler; true' &&
		until_true 60 write_is_not_stored
}

cure() { in_pod "$follower" rm /consul/data/filler; }
