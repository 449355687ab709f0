#!/usr/bin/env bash
# With Helm 4, under a writing client: an upgrade from the oldest Consul, updates that the partition holds back, and 3 -> 5,
# each with the Helm commands that the plugin prints. Helm 3 is in helm_3.sh.
# shellcheck source=tests/e2e/support/helm/updates.sh
source "$(dirname "$0")/../support/helm/updates.sh"
needs_default_timers

the_rest_is_long 'updates of a release'

all_run() { [ "$(consul_in "$servers-0" members | awk 'NR > 1 { print $5 }' | sort -u)" = "$1" ]; } # VERSION

# The versions in between cannot be built here.
upgrade() {
	local step failed=$failures
	kc upgrade "$E2E_IMAGE" --force
	way=$err
	for step in 1 2 3; do
		check "Helm $major: upgrade, step $step" paste "$(step_of "$step")"
		[ "$failures" = "$failed" ] || { kc health && show_last && exit 1; }
		kc upgrade "$E2E_IMAGE" --force
		case $step in
		1) check "Helm $major: upgrade does not count a pending update as done" does_not_say 'already have' ;;
		2) expect "Helm $major: upgrade names the remaining step" 4 'only step 3 remains' ;;
		3) expect "Helm $major: upgrade says that nothing remains" 4 'do not need these steps' ;;
		esac
	done
	check "Helm $major: all servers run the new version" all_run "${E2E_IMAGE##*:}"
	kc health --deep
	expect "Helm $major: healthy right after it" 0
	check "Helm $major: with no alarm" does_not_say 'CON(13[0-4]|212|313|32[0-2]|41[45]|52[3-7]|54[2-5])'
	measured "Helm $major, an upgrade" 30000 # Consul 1.8 does not hand over, and the chart has raft_multiplier 5
}

failing_updates() {
	local before
	check "Helm $major holds back a downgrade" set_values server.updatePartition=3,server.image=hashicorp/consul:1.7.0
	kc restart --yes
	expect "Helm $major: restart checks the version" 4 '1\.7\.0'
	check "Helm $major holds back a wrong setting" set_values "server.image=$E2E_IMAGE,server.logLevel=wrong"
	before=$(as_owned)
	kc restart --yes --timeout 15m
	expect "Helm $major: restart stops at the first server" 1 'update partition was set back to its previous value'
	check "Helm $major: and leaves the object as it was" diff <(echo "${before:?}") <(as_owned)
}

first_image=$E2E_IMAGE
[ -n "${E2E_KUBECONFIG:-}" ] || first_image=$(tests/lab/lab consul old)
new_namespace helm4
install_release --set "server.image=$first_image,ui.enabled=false"
expect 'three servers' 0 '3/3 voters'
# The writing client follows this Service.
kube expose service "$servers" --name=consul --cluster-ip=None >/dev/null
measure_start
measure_skip
[ "$first_image" = "$E2E_IMAGE" ] || upgrade
failing_updates
interrupted_update
scale_to 5
measure_stop
[ -n "${E2E_KUBECONFIG:-}" ] || echo "#   writes stopped for $(writer_value longest-gap-ms) ms at most"
