#!/usr/bin/env bash
# Clusters of format 1, which commit 3058987 creates.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/lib.sh"
# shellcheck source=tests/e2e/formats/lib.sh
source "$(dirname "$0")/formats/lib.sh"

recorded=tests/cli/fixtures/3058987/no-tls.yaml

# A shallow clone does not have the commit. What its deploy applied was recorded without TLS.
apply_recorded() {
	sed -e "s/namespace: consul$/namespace: $namespace/; s/consul\.consul\.svc/consul.$namespace.svc/" \
		-e "s#image: .*#image: $E2E_IMAGE#; s/storage: .*/storage: 1Gi/" "$recorded" |
		kubectl apply --server-side --field-manager=kubectl-consul -f - &&
		"$KUBECTL_CONSUL" health -n "$namespace" --wait --timeout 6m
}

if use_release 3058987; then
	release_creates tls
else
	form='recorded release'
	new_namespace format-recorded
	check "$form: runs" apply_recorded
	check "$form: keys are written" write_keys
fi
remember
stays_unchanged --image "$E2E_IMAGE" --storage-size 1Gi
takes_values
is_scaled
is_upgraded
end_case

the_rest_is_long 'format 1 with ACLs, and without its StatefulSet'
[ -x "$released" ] || exit 0

release_creates acls --acls
remember
stays_unchanged --image "$E2E_IMAGE" --storage-size 1Gi --acls
is_upgraded
end_case

release_creates left --acls --datacenter north --set-config "$scratch/debug.json"
remember
stays_unchanged
comes_back_without_record --set-config "$scratch/debug.json"
