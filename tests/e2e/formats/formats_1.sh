#!/usr/bin/env bash
# Clusters of format 1, which commit 3058987 creates. tests/cli/released.c also has this format without ACLs and without TLS.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/e2e/support/formats/lib.sh
source "$(dirname "$0")/../support/formats/lib.sh"

the_rest_is_long 'clusters of format 1'
use_release 3058987 || exit 0

release_creates acls --acls
remember
stays_unchanged --image "$E2E_IMAGE" --storage-size 1Gi --acls
is_scaled
takes_values
is_upgraded
drop_namespace

size=1
release_creates left --acls --datacenter north --set-config "$scratch/debug.json"
remember
stays_unchanged
comes_back_without_record --replicas 1 --set-config "$scratch/debug.json"
