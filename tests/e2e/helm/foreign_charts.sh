#!/usr/bin/env bash
# Servers as the Helm charts of HashiCorp and of Bitnami set them up: found without --name, scaled 3 -> 4 -> 3, and one of them
# crashed. Those that were written by hand are in foreign_scale.sh.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

the_rest_is_long 'servers of charts'

for chart in official bitnami; do
	new_namespace "$chart"
	sed "s#CONSUL_IMAGE#$E2E_IMAGE#" "tests/lab/chart_$chart.yaml" | kube apply -f - >/dev/null
	plugin health -n "$namespace" --wait --timeout 6m
	expect "$chart: three servers are found" 0 'HEALTHY' '3/3 voters'
	plugin scale 4 -n "$namespace" --force --yes --timeout 8m
	expect "$chart: scale 3 -> 4" 0 'has 4 servers, all voting'
	plugin scale 3 -n "$namespace" --yes --timeout 8m
	expect "$chart: scale 4 -> 3" 0 'has 3 servers, all voting'
	plugin failover -n "$namespace" --yes --timeout 6m
	expect "$chart: a server crashes and comes back" 0
	plugin_until 0 health -n "$namespace"
	expect "$chart: all is well afterwards" 0 '^HEALTHY' '3/3 voters'
	drop_namespace
done
