# shellcheck shell=bash
# https://github.com/hashicorp/consul-k8s/issues/2355
# The servers get host port 8502, which the clients' DaemonSet holds on every node. The first server of the rollout stays
# pending. Here the DaemonSet's pods only hold a port, and one that no other test needs.
# shellcheck disable=SC2154,SC2034

cause=CON103
says=(3 'CON103' 'hostPort' 'next kubectl rollout undo')

hold_port() {
	kube apply -f - <<END
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: client}
spec:
  selector: {matchLabels: {app: client}}
  template:
    metadata: {labels: {app: client}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - {name: client, image: "$E2E_IMAGE", command: [sleep, "86400"], ports: [{containerPort: 18502, hostPort: 18502}]}
END
}

make_state() {
	hold_port && apply_foreign . && kube rollout status daemonset/client --timeout 2m && until_true 300 is_settled consul &&
		apply_foreign 'container.ports += [{name: "grpc", containerPort: 18502, hostPort: 18502}]' &&
		until_true 120 event_has 'free ports' && until_true 120 is_unschedulable consul-2 && until_true 120 has_leader consul-0
}

cure() { follow_advice && until_true 300 is_settled consul; }
