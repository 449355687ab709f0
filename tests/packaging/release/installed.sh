#!/usr/bin/env bash
# The copy that krew has installed in the rehearsal operates a cluster. KUBECTL_CONSUL is krew's link to it.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../../e2e/lib.sh"

PATH=${KUBECTL_CONSUL%/*}:$PATH
through_kubectl() { KUBECTL_CONSUL='env' plugin -C "$scratch" kubectl consul "$@" -n "$namespace"; }
lists_as_left() { [ "$(members_that_are left)" = "$1" ]; } # NAMES

new_namespace installed
through_kubectl deploy --replicas 1 --image "$E2E_IMAGE" --storage-size 1Gi --timeout 6m
expect 'the installed copy deploys' 0 '^HEALTHY .*1/1 voters'
through_kubectl health
expect 'it checks the health' 0 '^HEALTHY .*1/1 voters'
through_kubectl scale 2 --force --yes --timeout 6m
expect_success 'it scales up' '2/2 voters'
check 'raft has 2 voters' exactly 2
through_kubectl scale 1 --force --yes --timeout 6m --delete-claims
expect_success 'it scales down' '1/1 voters'
check 'gossip lists the server that left' until_true 120 lists_as_left consul-1
through_kubectl reap --prune --yes --timeout 6m
expect_success 'it reaps'
check 'gossip no longer lists that server' until_true 120 lists_as_left ''
check 'raft has 1 voter' exactly 1
