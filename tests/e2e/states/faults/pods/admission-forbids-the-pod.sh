# shellcheck shell=bash
# https://github.com/kelseyhightower/consul-on-kubernetes/issues/33
# Admission forbids pods with an fsGroup. Here the rule comes later, and the StatefulSet cannot create a deleted server
# again.
# shellcheck disable=SC2154,SC2034

cause=CON101
says=(3 'cause Kubernetes reports \(FailedCreate.*FSGroup is forbidden' 'next kubectl describe validatingadmissionpolicies')

is_forbidden() {
	[[ $(kube run trial --image "$E2E_IMAGE" --dry-run=server \
		--overrides '{"spec": {"securityContext": {"fsGroup": 1000}}}' 2>&1) == *'FSGroup is forbidden'* ]]
}

make_state() {
	local rule='!has(object.spec.securityContext) || !has(object.spec.securityContext.fsGroup)'
	deploy_ours &&
		add_policy Validating <<<"  validations: [{expression: '$rule', message: SecurityContext.FSGroup is forbidden}]" &&
		until_true 120 is_forbidden &&
		delete_pods consul-2 &&
		until_true 180 event_has FailedCreate
}

undo() { kubectl delete validatingadmissionpolicybinding,validatingadmissionpolicy "$namespace" --ignore-not-found; }

# A changed StatefulSet is tried again at once.
is_created() { kube annotate statefulset consul --overwrite "test/tried=$EPOCHSECONDS" && kube get pod consul-2; }
cure() { undo && until_true 120 is_created; }
