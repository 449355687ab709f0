#!/usr/bin/env bash
# `restart --agents` with agents that the plugin did not create, in another namespace. The DaemonSet is a stand-in for the agents
# of HashiCorp's chart: it has their labels, starts Consul from a script, and advertises the node's address. It uses another
# gossip port, so that it does not collide with other tests.
# shellcheck source=tests/e2e/lib.sh
source "$(dirname "$0")/../lib.sh"
the_rest_is_long 'restarts of agents in another namespace'

new_namespace agents-mesh
mesh=$namespace
new_namespace agents-chart
check 'a server starts' deploy_ours --replicas 1 --no-tls
kubectl -n "$mesh" create secret generic gossip --from-file=gossip.json=<(in_pod consul-0 sh -c 'cat /consul/config/gossip.json') >/dev/null

kubectl -n "$mesh" apply -f - >/dev/null <<END
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: mesh-consul-client}
spec:
  selector: {matchLabels: {component: client}}
  template:
    metadata: {labels: {app: consul, chart: consul-helm, release: mesh, component: client}}
    spec:
      volumes:
      - {name: data, emptyDir: {}}
      - {name: gossip, secret: {secretName: gossip}}
      containers:
      - name: consul
        image: $E2E_IMAGE
        command:
        - /bin/sh
        - -ec
        - >-
          exec consul agent -node="\${NODE}" -advertise="\${HOST_IP}" -bind=0.0.0.0 -serf-lan-port=16301
          -data-dir=/consul/data -config-dir=/gossip -retry-join=consul.$namespace.svc:8301
          -hcl='leave_on_terminate = true' -hcl='service { name = "node-exporter" }'
        env:
        - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
        ports:
        - {name: serflan-tcp, containerPort: 16301, hostPort: 16301}
        - {name: serflan-udp, containerPort: 16301, hostPort: 16301, protocol: UDP}
        readinessProbe: {exec: {command: [consul, catalog, nodes]}, periodSeconds: 3, timeoutSeconds: 10}
        volumeMounts:
        - {name: data, mountPath: /consul/data}
        - {name: gossip, mountPath: /gossip}
END
pods() { kubectl -n "$mesh" get pods -o name | sort; }
all_are_registered() {
	local nodes
	nodes=$(consul_in consul-0 catalog nodes -service node-exporter | tail -n +2 | wc -l) && [ "$nodes" = "$(pods | wc -l)" ]
}
check 'the agents start' kubectl -n "$mesh" rollout status daemonset mesh-consul-client --timeout 10m
check 'and register their service' until_true 300 all_are_registered

before=$(pods)
plugin restart --agents --yes -n "$namespace"
expect 'the agents restart' 0 'has the service node-exporter' "^$(wc -l <<<"$before") client agents? restarted"
check 'every agent has a new pod' lacks "^(${before//$'\n'/|})$" pods
check 'the services are back as soon as the command ends' all_are_registered

# Without the chart's labels, only the command shows that a pod runs an agent.
kubectl -n "$mesh" patch daemonset mesh-consul-client >/dev/null -p \
	'spec: {updateStrategy: {type: OnDelete}, template: {metadata: {labels: {chart: null}}}}'
plugin restart --agents --dry-run -n "$namespace"
expect 'a DaemonSet without these labels is found, too' 0 'STEP' 'mesh-consul-client-'
