#!/usr/bin/env bash
# With Helm 4 and with Helm 3, under a writing client: an upgrade from the oldest Consul, updates that the partition holds back,
# then 3 -> 5 -> 3, each with the Helm commands that the plugin prints. helm_upgrade.sh [MAJOR…]
# shellcheck source=tests/e2e/helm/lib.sh
source "$(dirname "$0")/helm/lib.sh"

the_rest_is_long 'updates of a release'

first_is_back() { grep -q 'step 2' "$scratch/restart"; }

all_run() { [ "$(consul_in "$servers-0" members | awk 'NR > 1 { print $5 }' | sort -u)" = "$1" ]; } # VERSION

# The versions in between cannot be built here.
upgrade() {
	local step failed=$failures
	kc upgrade "$E2E_IMAGE" --force
	way=$err
	for step in 1 2 3; do
		check "Helm $major: upgrade, step $step" paste "$(step_of "$step")"
		[ "$failures" = "$failed" ] || { kc health && show_last && exit 1; }
	done
	check "Helm $major: all servers run the new version" all_run "${E2E_IMAGE##*:}"
	kc health --deep
	expect "Helm $major: healthy right after it" 0
	check "Helm $major: with no alarm" lacks 'CON(13[0-4]|212|313|32[0-2]|41[45]|52[3-7]|54[2-5])'
	measured "Helm $major, an upgrade" 30000 # Consul 1.8 does not hand over, and the chart has raft_multiplier 5
}

update() {
	local before
	check "Helm $major holds back a downgrade" set_values server.updatePartition=3,server.image=hashicorp/consul:1.7.0
	kc restart --yes
	expect "Helm $major: restart checks the version" 4 '1\.7\.0'
	check "Helm $major holds back a wrong setting" set_values "server.image=$E2E_IMAGE,server.logLevel=wrong"
	before=$(as_owned)
	kc restart --yes --timeout 15m
	expect "Helm $major: restart stops at the first server" 1 'update partition was set back to its previous value'
	check "Helm $major: and leaves the object as it was" diff <(echo "$before") <(as_owned)
	check "Helm $major holds back a setting" set_values server.logLevel=warn
	before=$(as_owned)
	kc health --wait --timeout 6m # the server that did not start has the new ConfigMap now
	interrupt_restart first_is_back
	check "Helm $major: health says that restart was interrupted" until_true 300 now_says 'CON545 .*has not reached' health
	kc_until 0 restart --dry-run
	check "Helm $major: restart leaves out the updated server" test "$(grep -c ' replace ' <<<"$out")" -lt 3
	kc restart --yes --timeout 15m
	expect "Helm $major: the same command continues" 0 'all servers are updated and voting'
	check "Helm $major: the object is as Helm left it" diff <(echo "$before") <(as_owned)
	finish_update 'a setting'
}

finish_update() { # WHAT
	local before
	before=$(pod_uids)
	check "Helm $major, $1: the last upgrade works" follow_advice
	kc_until 0 health
	check "Helm $major, $1: it restarts no server" test "$before" = "$(pod_uids)"
	check "Helm $major, $1: health has no word of the owner" lacks 'CON523|CON54[2-5]'
	measured "Helm $major, $1"
}

only_helm_manages() { ! as_owned | jq -r '.managers[].manager' | grep -v '^helm$'; }

scale_to() { # NUMBER
	kc scale "$1" --yes --timeout 15m
	expect "Helm $major: scale $1" 0 "has $1 servers, all voting"
	check "Helm $major takes the number $1" follow_advice
	kc restart --yes --timeout 15m
	expect "Helm $major: restart rolls out the new checksum" 0 'all servers are updated and voting'
	check "Helm $major has all its fields back" only_helm_manages
	finish_update "$1 servers"
}

first_image=$E2E_IMAGE
[ -n "${E2E_KUBECONFIG:-}" ] || first_image=$(tests/lab/lab consul old)
[ $# -gt 0 ] || set -- 4 3
for major; do
	new_namespace "helm$major"
	install_release --set "server.image=$first_image,ui.enabled=false"
	expect "Helm $major: three servers" 0 '3/3 voters'
	# The writing client follows this Service.
	kubectl -n "$namespace" expose service "$servers" --name=consul --cluster-ip=None >/dev/null
	measure_start
	measure_skip
	[ "$first_image" = "$E2E_IMAGE" ] || upgrade
	update
	scale_to 5
	scale_to 3
	measure_stop
	[ -n "${E2E_KUBECONFIG:-}" ] || echo "#   Helm $major: writes stopped for $(writer_value longest-gap-ms) ms at most"
	kubectl delete namespace "$namespace" --wait=false >/dev/null
done
