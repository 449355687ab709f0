# These objects require the Prometheus Operator. If your Prometheus selects
# PodMonitors and PrometheusRules by a label, add that label to both objects.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: "@secret@"
  namespace: "@secret_namespace@"
spec:
  namespaceSelector:
    matchNames: ["@namespace@"]
  selector:
    matchLabels: @labels@
  podMetricsEndpoints:
  - port: "@port@"
    scheme: @scheme@
    path: /v1/agent/metrics
    params:
      format: [prometheus]
    interval: 15s
%if token
    authorization:
      credentials: {name: "@secret@", key: token}
%end
%if tls
    tlsConfig:
      ca:
        secret: {name: "@secret@", key: ca.crt}
      serverName: "@server_name@"
%end
    relabelings:
    - sourceLabels: [__meta_kubernetes_pod_name]
      targetLabel: instance
    - replacement: "@job@"
      targetLabel: job
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: "@secret@"
  namespace: "@secret_namespace@"
spec:
