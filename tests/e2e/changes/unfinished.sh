#!/usr/bin/env bash
# deploy after a failed rollout, and while another user scales the cluster.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'unfinished and concurrent changes'

ours() { plugin "$@" -n "$namespace" --timeout 15m; }
set_is() { [ "$(kube get statefulset consul -o 'jsonpath={.spec.replicas} {.spec.updateStrategy.type}')" = "$1" ]; }

new_namespace unfinished
must_deploy --no-tls
check 'a key is stored' until_true 120 consul_in consul-0 kv put kept yes

ours deploy --set-config 'log_file = "/var/log/consul/consul.log"'
expect 'a setting stops the first server' 1
check 'the rollout is unfinished' set_is '3 OnDelete'
ours deploy --set-config '{}' --storage-size 2Gi --yes
expect 'one run repairs the setting and replaces the volumes' 0
check 'all PVCs have the new size' test "$(kube get pvc -o 'jsonpath={.items[*].spec.resources.requests.storage}')" = '2Gi 2Gi 2Gi'
check 'the key is kept' test "$(answer_of consul_in consul-0 kv get kept)" = yes

{ until_true 600 set_is '3 OnDelete' && kube scale statefulset consul --replicas 4 >/dev/null; } &
ours deploy --metrics
wait $!
expect 'deploy finishes although another user scales' 0
check 'the new size is kept, and rolling updates are enabled again' set_is '4 RollingUpdate'
