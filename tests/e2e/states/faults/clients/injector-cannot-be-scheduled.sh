# shellcheck shell=bash
# https://github.com/hashicorp/consul-k8s/issues/847
# Adapted. The injector is Pending, and its webhook rejects the pods of an application. The injector is a stand-in that
# serves no webhook, so the cure also changes the failurePolicy, as the explanation of CON612 describes.
# shellcheck disable=SC2154,SC2034

options=(--fail-on=clients)
cause=CON610
says=(3 'fault CON610 .* is Pending' 'HEALTHY' 'clients injector 0/1 ready' 'nodeSelector pool=missing'
	'CON612 .* rejects the new pods of deployment/shop' 'next kubectl describe pod/injector-')
also=CON612

make_state() {
	apply_single '' && chart_workload Deployment injector connect-injector 'pod.nodeSelector.pool = "missing"' &&
		jq -n --arg space "$namespace" '{apiVersion: "admissionregistration.k8s.io/v1", kind: "MutatingWebhookConfiguration",
			metadata: {name: $space}, webhooks: [{
				name: "mesh-consul-connect-injector.consul.hashicorp.com", failurePolicy: "Fail", sideEffects: "None",
				admissionReviewVersions: ["v1"], timeoutSeconds: 1,
				clientConfig: {service: {namespace: $space, name: "injector"}},
				namespaceSelector: {matchLabels: {"kubernetes.io/metadata.name": $space}},
				objectSelector: {matchLabels: {app: "shop"}},
				rules: [{operations: ["CREATE"], apiGroups: [""], apiVersions: ["v1"], resources: ["pods"]}]}]}' | kubectl apply -f - &&
		until_true 120 rejects_shop && run_application shop 1 <<<'exec sleep 86400'
}

rejects_shop() { fails_with 'failed calling webhook' kube run probe --image "$E2E_IMAGE" --labels app=shop --dry-run=server; }

cure() {
	kube patch deployment injector --type json -p '[{"op": "remove", "path": "/spec/template/spec/nodeSelector"}]' &&
		kubectl patch mutatingwebhookconfiguration "$namespace" --type json \
			-p '[{"op": "replace", "path": "/webhooks/0/failurePolicy", "value": "Ignore"}]' &&
		kube rollout restart deployment/shop && kube rollout status deployment/shop --timeout 5m
}

undo() { kubectl delete mutatingwebhookconfiguration "$namespace"; }
