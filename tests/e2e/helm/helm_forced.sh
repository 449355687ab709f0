#!/usr/bin/env bash
# A forced upgrade from the oldest Consul, in which a newer server becomes the leader too early. The last old server crashes on
# its entries, and the quorum is lost. health names the cause, and restart finishes the upgrade.
# shellcheck source=tests/e2e/support/helm/lib.sh
source "$(dirname "$0")/../support/helm/lib.sh"

the_rest_is_long 'a forced upgrade that loses its quorum'
[ -z "${E2E_KUBECONFIG:-}" ] || { echo "# skipped: the oldest Consul is an image of the lab"; exit 0; }

new_namespace forced
old_image=$(tests/lab/lab consul old)
install_release --set "server.image=$old_image,ui.enabled=false"
check 'a key is written' until_true 120 consul_in "$servers-0" kv put kept yes
check 'dead servers keep their votes' until_true 120 consul_in "$servers-0" operator autopilot set-config -cleanup-dead-servers=false

pods_with() { # IMAGE
	kube get pods -l component=server -o json |
		jq -r --arg image "$1" '.items[] | select(.spec.containers[0].image == $image).metadata.name'
}
two_are_new() { mapfile -t newer < <(pods_with "$E2E_IMAGE") && [ ${#newer[@]} = 2 ]; }

check 'Helm holds back the new image' set_values "server.image=$E2E_IMAGE,server.updatePartition=3"
interrupt_restart two_are_new --force
check 'restart warns of it' grep 'Warning: if a newer server becomes the leader' "$scratch/restart"
old=$(pods_with "$old_image")
has_settled() { kc_ends_with 0 health || says "CON112 $old"; } # the latter if a newer server leads already
until_true 180 has_settled

crash_until_too_old() {
	now_says "CON112 $old" health && return
	[ "$(leader_of "${newer[0]}")" != "$old" ] || until_true 120 crash_until_down "$old"
	return 1
}
check 'the old server crashes under a newer leader' until_true 900 crash_until_too_old
delete_pods "${newer[0]}" # it leaves: two voters remain
check 'the quorum is lost' until_true 300 now_says 'CON401 .*cannot read' health
expect 'health says to replace the pod' 2 "CON112 .* next +kubectl delete pod $old -n"

# Each time the old server starts, it votes before it crashes, so there is briefly a leader. `restart` refuses at such a moment,
# because the servers disagree, or because one of them has not heard from that leader.
restart_between_elections() {
	kc restart --force --yes --timeout 15m
	[ "$code" != 4 ] || ! says 'that all servers agree on|has no contact with a leader'
}
until_true 300 restart_between_elections
expect 'restart does that without a leader' 0 "replace $old: it is not running" 'all servers are updated and voting'
kc health --wait --timeout 6m
expect 'all three vote again' 0 '3/3 voters'
check 'the old server has the new version' grep -F "v${E2E_IMAGE##*:}" <(in_pod "$old" consul version)
check 'the key is kept' test "$(answer_of consul_in "$old" kv get -stale kept)" = yes
