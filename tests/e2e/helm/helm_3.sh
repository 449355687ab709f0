#!/usr/bin/env bash
# Helm 3 does not use server-side apply, so it owns its fields differently than Helm 4 does in helm_upgrade.sh: 5 -> 3, and an
# interrupted update.
# shellcheck source=tests/e2e/support/helm/updates.sh
source "$(dirname "$0")/../support/helm/updates.sh"

the_rest_is_long 'updates of a release with Helm 3'

major=3
new_namespace helm3
install_release --set server.replicas=5
expect 'five servers' 0 '5/5 voters'
scale_to 3
interrupted_update
