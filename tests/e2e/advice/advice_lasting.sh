#!/usr/bin/env bash
# Advice that must also hold after the next restart or upgrade.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"

# ------------------------------------------------------------------------------------------------ join address

joins_by_hand() {
	if reports CON303 'consul join'; then follow && return 1; fi
	[ "$code" = 0 ]
}

# Without the partition, Kubernetes replaces all three servers within ten seconds, and one of them can remain outside the cluster.
join_address() {
	local flag
	given apply_bare "$http_probe" -bootstrap-expect=3
	given eventually joins_by_hand
	check 'CON326: the finding remains after a manual join' reports CON326 'kubectl edit statefulset'
	flag=$(grep -oE -- '-retry-join=[a-z0-9.-]+' <<<"$out")
	check 'CON326: the finding advises a partition' grep -q 'set a partition first (see CON523)' <<<"$out"
	given follow_page CON523 'patch statefulset' N=3
	given kube patch statefulset consul --type json -p '[{"op": "add", "path": "/spec/template/spec/containers/0/args/-", "value": "'"$flag"'"}]'
	check 'CON326: the partition holds the change back for restart' eval 'eventually reports CON523 "consul restart" && follow'
	check 'CON326: the printed argument ends the finding' eventually is_healthy_without CON326
	check 'CON326: the partition is reset' finding_cures CON523 patch
}

# ----------------------------------------------------------------------------------------------- another chart

pod_ids() { kube get pods -o 'jsonpath={.items[*].metadata.uid}'; }

has_seen_new_template() { kube get statefulset consul -o json | jq -e '.status.observedGeneration == .metadata.generation'; }

# The pod template has the number of servers, and no readiness probe.
other_chart() {
	local helm before
	helm=$(tests/e2e/support/helm/get 4) || { echo "# skipped: $helm" && return; }
	mkdir -p "$scratch/chart/templates"
	echo '{apiVersion: v2, name: own, version: 1.0.0}' >"$scratch/chart/Chart.yaml"
	foreign_manifest | sed -E 's/(replicas: |bootstrap-expect=)3/\1{{ .Values.servers }}/' >"$scratch/chart/templates/all.yaml"
	given "$helm" install own "$scratch/chart" -n "$namespace" --set servers=3
	given eventually exactly 3
	given eventually succeeds scale 5 --yes
	before=$(pod_ids)
	given eval 'has_hint "patch statefulset" && follow'
	given "$helm" upgrade own "$scratch/chart" -n "$namespace" --set servers=5
	given eventually has_seen_new_template
	check 'scale: the upgrade of another chart restarts no server' \
		eval 'eventually reports CON523 "consul restart" && [ "$(pod_ids)" = "$before" ]'
}

[ $# -gt 0 ] || set -- join_address other_chart
run_parts "$@"
