# shellcheck shell=bash
# https://github.com/hashicorp/consul/issues/1858
# Adapted. The datacenter of a running cluster gets another name. The first server of the rollout and the two others
# refuse each other in gossip.
# shellcheck disable=SC2154,SC2034

cause=CON316
says=(3 'CON316' 'next kubectl rollout undo')

make_state() {
	apply_foreign . -datacenter=dc1 && until_true 300 is_settled consul && apply_foreign . -datacenter=frankfurt &&
		until_true 120 on_any log_has 'wrong datacenter' && until_true 120 has_leader consul-0 &&
		until_true 120 has_no_leader consul-2
}

cure() { follow_advice && until_true 300 is_settled consul; }
