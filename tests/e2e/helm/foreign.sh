#!/usr/bin/env bash
# A StatefulSet that somebody wrote by hand, without labels of ours: found and judged as well.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"

new_namespace foreign
foreign_manifest | sed -e 's/name: consul$/name: registry/' -e 's/consul-\([0-9]\)\.consul/registry-\1.registry/' \
	-e 's/serviceName: consul/serviceName: registry/' | kube apply -f - >/dev/null

plugin health -n "$namespace" --wait --timeout 6m
expect 'a StatefulSet of another name is found as the only one' 0 'HEALTHY' 'registry'
plugin_until 0 health -n "$namespace"
expect 'it is judged' 0 '^HEALTHY' '3/3 voters' 'CON[0-9]+ .*encrypt'
plugin health -n "$namespace" --name nothing
expect 'a name that does not exist' 1 'no Consul servers' 'registry'
plugin deploy -n "$namespace" --name registry --image "$E2E_IMAGE" --timeout 2m
expect "deploy does not take over somebody else's StatefulSet" 4 'registry'
