# shellcheck shell=bash
# https://github.com/helm/charts/issues/9521
# The HTTP port was changed, but the liveness probe still asks port 8500. The kubelet keeps stopping servers that work.
# shellcheck disable=SC2154,SC2034

cause=CON107
says=(2 'cause Kubernetes reports .*Liveness probe failed' 'next kubectl edit statefulset consul')

apply_with_probe() { # PORT
	apply_foreign '.service.spec.ports[0].port = 18500 | container.ports[0].containerPort = 18500
		| del(container.readinessProbe)
		| container.livenessProbe = {exec: {command: ["consul", "members", "-http-addr=127.0.0.1:'"$1"'"]},
			initialDelaySeconds: 12, periodSeconds: 3, timeoutSeconds: 5, failureThreshold: 2}' -http-port=18500
}

make_state() {
	apply_with_probe 8500 && until_true 300 on_all pod_is '.status.containerStatuses[0].restartCount >= 2'
}

cure() { apply_with_probe 18500 && replace_pods; }
