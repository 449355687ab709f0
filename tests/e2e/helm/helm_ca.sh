#!/usr/bin/env bash
# `rotate ca` on the stand-in chart's single server. helm_rotate.sh does the same with three servers.
# shellcheck source=tests/e2e/support/helm/ca.sh
source "$(dirname "$0")/../support/helm/ca.sh"

new_namespace helm-ca
install_release --set server.replicas=1,client.enabled=true,global.tls.enabled=true,global.gossipEncryption.autoGenerate=true
check 'the agents start' agents_are_ready
replace_ca
kc restart --yes --timeout 10m
expect 'a new server pod starts' 0
new_agent_joins
