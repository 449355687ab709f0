#!/usr/bin/env bash
# What people pass to deploy: a mistake in the settings or in the image costs no server, and manifests that kubectl takes are taken.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"

new_namespace inputs
pods() { kubectl -n "$namespace" get pods consul-0 consul-1 consul-2 -o jsonpath='{.items[*].metadata.uid}'; }
no_check_is_left() { ! kubectl -n "$namespace" get pods -o name | grep -q -- -check-; }

plugin deploy -n "$namespace" --image "$E2E_IMAGE" --storage-size 1Gi --set-config 'log_levle = "DEBUG"'
expect 'a new cluster: Consul checks the settings in a pod' 4 'Consul rejects the settings: invalid config key log_levle'
check 'nothing was made' test -z "$(kubectl -n "$namespace" get statefulsets,persistentvolumeclaims,services -o name 2>/dev/null)"
check 'the pod is deleted' until_true 60 no_check_is_left

deploy_ours --set-config 'log_level = "DEBUG"' >"$scratch/deploy" 2>&1 || { cat "$scratch/deploy"; exit 1; }
check 'settings in HCL are taken' grep -qx 'log_level = "DEBUG"' <(in_pod consul-0 cat /consul/config/settings.hcl)
before=$(pods)
printf '\xef\xbb\xbf{"log_levle": "DEBUG"}\r\n' >"$scratch/settings.json"
plugin deploy -n "$namespace" --set-config "$scratch/settings.json"
expect 'a running cluster: a server checks the settings' 4 'Consul rejects the settings: invalid config key log_levle'
plugin deploy -n "$namespace" --image kubectl-consul/pause:1
expect 'an image without Consul is found first' 4 'the image kubectl-consul/pause:1 cannot be used'
check 'no server was replaced for that' test "$before" = "$(pods)"
check 'and no pod is left' until_true 60 no_check_is_left

kubectl -n "$namespace" get statefulset,configmap,service -o yaml >"$scratch/exported.yaml"
plugin deploy -n "$namespace" -f "$scratch/exported.yaml" --dry-run=server
expect 'exported objects are taken' 0 '^statefulset.apps/consul unchanged' '^configmap/consul-server unchanged'

foreign_manifest | sed 's/replicas: 3/replicas: 0/; s/name: consul$/name: shop/' >"$scratch/shop.yaml"
kubectl -n "$namespace" apply -f "$scratch/shop.yaml" >/dev/null
plugin deploy -n "$namespace" -f "$scratch/shop.yaml" --dry-run=server
expect 'what kubectl apply made is no conflict' 0 'statefulset.apps/shop unchanged'
