# shellcheck shell=bash
# https://github.com/hashicorp/consul-helm/issues/493
# Anti-affinity demands a node for each server, and there are too few: here three for five. The others wait for the two
# that are pending.
# shellcheck disable=SC2154,SC2034

cause=CON103
says=(2 'CON103 .*anti-affinity.* so CON402' 'next kubectl patch statefulset consul')

apply_five() { apply_bare ".set.spec.replicas = 5 | $1" -bootstrap-expect=5 -retry-join="consul.$namespace.svc"; } # FILTER

three_run() { [ "$(kube get pods --field-selector status.phase=Running -o name | wc -l)" = 3 ]; }

make_state() {
	apply_five 'pod.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution =
		[{topologyKey: "kubernetes.io/hostname", labelSelector: {matchLabels: {app: "consul"}}}]' &&
		until_true 300 three_run &&
		until_true 120 event_has anti-affinity
}

cure() { follow_advice; }
