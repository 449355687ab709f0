# shellcheck shell=bash disable=SC2154
# What the GitOps tests share. Source this file after lib.sh and after the_rest_is_long.
# shellcheck source=tests/e2e/support/unattended/lib.sh
source tests/e2e/support/unattended/lib.sh
# shellcheck source=tests/e2e/support/neighbors/lib.sh
source tests/e2e/support/neighbors/lib.sh

# This file stands for the git repository. A test pauses Flux by not calling reconcile.
committed=$scratch/committed.yaml

render() { KUBECONFIG=/dev/null "$KUBECTL_CONSUL" deploy -n "$namespace" --values "$file" --secrets=none -o yaml; }
commit() { render >"$committed"; }
reconcile() { flux_reconcile "$committed"; }
reconcile_and_roll_out() { reconcile && kube rollout status statefulset consul --timeout 15m; }

# Prints the identity and the data of the objects. Fails if an object is missing or is being deleted.
contents_of() { # OBJECT...
	kube get "$@" -o json | jq -ce '[.items[]? // . | {uid: .metadata.uid, data, deleted: .metadata.deletionTimestamp}] |
		select(all(.deleted == null))'
}

# Reconciles, and succeeds if the objects are the same afterwards.
survive_reconciliation() { # OBJECT...
	local before after
	before=$(contents_of "$@") && reconcile && after=$(contents_of "$@") && [ "$before" = "$after" ]
}

has_annotation() { kube get "$1" -o json | jq -e --arg name "$2" 'any(.. | objects | .annotations?; .[$name]?)'; } # OBJECT NAME
