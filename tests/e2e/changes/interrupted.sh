#!/usr/bin/env bash
# Commands that follow an unfinished change, with real servers. `make matrix` tries every such pair in the simulation.
# An admission policy stops each change at a known write.
# shellcheck source=tests/e2e/support/advice/lib.sh
source "$(dirname "$0")/../support/advice/lib.sh"
# shellcheck source=tests/e2e/support/formats/lib.sh
source "$(dirname "$0")/../support/formats/lib.sh"

# ------------------------------------------------------------------------------------------ a rotation of the CA

publish_to() { kube get configmap consul-ca -o 'jsonpath={.data.ca\.crt}' >"$scratch/$1.crt"; } # NAME
connects_with() { # NAME
	curl -fsS -m 60 --noproxy '*' --cacert "$scratch/$1.crt" --connect-to "::$(pod_field consul-0 .status.podIP):8501" \
		https://server.dc1.consul/v1/status/leader
}

# The rotation stops after it has stored the new CA, and before the servers trust it.
stop_rotation() { # PROGRAM
	publish_to old && deny UPDATE secrets 'object.metadata.name == "consul-tls"' &&
		fails_with denied "$1" rotate ca --pause -n "$namespace" && allow
}

resumes_with_pause() { # WHOSE ADVICE
	check "$1: health recommends $2" reports CON531 "$2"
	ours rotate certs
	expect "$1: rotate certs does not skip the pause" 4 'kubectl consul rotate ca'
	[ "$2" = 'rotate ca' ] || has_hint 'consul rotate ca' >/dev/null
	out=$(bash -c "$advice" </dev/null 2>&1) code=$? err=''
	expect "$1: in a script, the printed command stops at the pause" 0 '^paused'
	check "$1: a client with the old CA still connects" connects_with old
	publish_to both
	check "$1: the next advice finishes the rotation" finding_cures CON531 'rotate ca'
	check "$1: a client with both CAs connects" connects_with both
	check "$1: the old CA is no longer used" fails_with 'certificate' connects_with old
}

ca_pause() {
	given deploy_ours --replicas 1
	given stop_rotation "$KUBECTL_CONSUL"
	resumes_with_pause 'this release' 'rotate ca'
	# That release records neither the pause nor that the CA changes. Only the Secrets show that, and health does not read them.
	use_release 11991bd8 || return 0
	given stop_rotation "$released"
	resumes_with_pause 11991bd8 'rotate certs'
}

# ------------------------------------------------------------------------------------------------ missing tokens

has_set() { kube get statefulset consul; }
all_are_ready() { [ "$(kube get statefulset consul -o 'jsonpath={.status.readyReplicas}')" = 3 ]; }

has_rolled_out() {
	kube get statefulset consul -o json | jq -e '.spec.updateStrategy.type == "RollingUpdate" and .status.updatedReplicas == 3' &&
		all_are_ready
}

stop_before_tokens() {
	deny CREATE pods true &&
		stop_when has_set deploy --image "$E2E_IMAGE" --no-tls --acls --storage-size 1Gi --skip-preflight &&
		allow && eventually reports CON109 'consul deploy'
}

tokens_by_advice() {
	given stop_before_tokens
	ours restart --yes
	expect 'restart does not wait for servers that lack their tokens' 4 'ACL setup is incomplete'
	check 'the hint of restart creates the tokens' hint_unblocks 'consul deploy' restart consul-1 --yes
	check 'all servers are ready' eventually all_are_ready
}

tokens_before_rollout() {
	given stop_before_tokens
	ours deploy --metrics --yes
	expect_success 'a rollout first creates the tokens' 'ACLs bootstrapped'

	# The verdict stays CRITICAL until the loss is resolved, so the exit code does not tell the result.
	given destroy consul-0 consul-1 consul-2
	given eventually reports CON109 ''
	ours deploy --metrics=false --yes
	expect 'so does a rollout after a total loss' "$code" 'ACLs bootstrapped'
	check 'the rollout has ended, and all servers are ready' eventually has_rolled_out
}

# ------------------------------------------------------------------------------------------------- the last copy

last_copy() {
	given deploy_ours --no-tls
	given write_key
	given kube delete pvc data-consul-0 --wait=false
	ours scale 1 --force --delete-claims --yes
	expect 'scale does not keep only a PVC that is being deleted' 4 data-consul-0
	check 'the hint gives the last server a lasting PVC' hint_unblocks 'consul replace' scale 1 --force --delete-claims --yes
	given delete_pods consul-0
	check 'the key survives the deletion of the pod' has_key

	# A change of the volumes can stop in this state.
	given kube delete statefulset consul --cascade=orphan
	check 'the hint of a rollback re-creates the StatefulSet' eval 'follow_hint "consul deploy" upgrade --rollback && has_set'
}

[ $# -gt 0 ] || set -- ca_pause tokens_by_advice tokens_before_rollout last_copy
run_parts "$@"
