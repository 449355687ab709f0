# Add this to prometheus.yml. Prometheus needs permission to list and watch
# pods in namespace @namespace@. It also needs secret/@secret@ mounted at
# /etc/prometheus/secrets/@secret@
scrape_configs:
- job_name: "@job@"
  scheme: @scheme@
  metrics_path: /v1/agent/metrics
  params:
    format: [prometheus]
  scrape_interval: 15s
%if token
  authorization:
    credentials_file: "/etc/prometheus/secrets/@secret@/token"
%end
%if tls
  tls_config:
    ca_file: "/etc/prometheus/secrets/@secret@/ca.crt"
    server_name: "@server_name@"
%end
  kubernetes_sd_configs:
  - role: pod
    namespaces:
      names: ["@namespace@"]
    selectors:
    - role: pod
      label: "@selector@"
  relabel_configs:
  - source_labels: [__meta_kubernetes_pod_container_port_name]
    regex: "@port@"
    action: keep
  - source_labels: [__meta_kubernetes_pod_name]
    target_label: instance
