groups:
- name: "@job@"
  rules:
  - alert: ConsulNoLeader
    expr: absent(consul_server_isLeader{job="@job@"} == 1)
    for: 2m
    labels: {severity: critical, job: "@job@"}
    annotations:
      summary: No Consul server that Prometheus reaches is the leader.
      description: "To see why: @health@"
%if tolerant
  - alert: ConsulNoFailureTolerated
    expr: >-
      max by (job) (consul_autopilot_failure_tolerance{job="@job@"}
      and on (instance) consul_server_isLeader{job="@job@"} == 1) == 0
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Consul loses its quorum if one more server fails.
      description: "To see why: @health@"
%end
  - alert: ConsulRepeatedElections
    expr: >-
      round(sum by (job) (increase(consul_raft_state_leader{job="@job@"}[10m])))
      >= 4
    labels: {severity: warning}
    annotations:
      summary: Consul has elected a leader 4 times or more in 10 minutes.
      description: "To see why: @health@"
  - alert: ConsulSlowCommits
    expr: >-
      sum by (job) (rate(consul_raft_commitTime_sum{job="@job@"}[5m]))
      / sum by (job) (rate(consul_raft_commitTime_count{job="@job@"}[5m]))
      > 500
    for: 10m
    labels: {severity: warning}
    annotations:
      summary: Consul needs more than 500 ms for a write, on average.
      description: "To see why: @health@ --deep"
  - alert: ConsulServerDown
    expr: up{job="@job@"} == 0
    for: 3m
    labels: {severity: warning}
    annotations:
      summary: Prometheus cannot scrape the Consul server {{ $labels.instance }}.
      description: "To see why: @health@"
  - alert: ConsulCertificateExpires
    # The metric is 0 without TLS. Consul updates it once per hour.
    expr: >-
      min by (job) (consul_agent_tls_cert_expiry{job="@job@"} != 0)
      < @days@ * 86400
    labels: {severity: warning}
    annotations:
      summary: The certificate of a Consul server has less than @days@ days left.
      description: "To see what to do: @health@"
  - alert: ConsulCAExpires
    # Needs `health -o openmetrics`, because Consul has no metric for this CA.
    expr: >-
      count(
      kubectl_consul_finding{namespace="@namespace@",statefulset="@set@",
      name=~"authority-(expires-first|expires|expired)"})
    labels: {severity: warning, job: "@job@"}
    annotations:
      summary: A CA of Consul expires soon, or before the next renewal.
      description: "To see what to do: @health@"
  - alert: ConsulSnapshotTooOld
    # Needs metrics from `health -o openmetrics` or from kube-state-metrics.
    expr: >-
      count(
      kubectl_consul_finding{namespace="@namespace@",statefulset="@set@",
      name="snapshots-overdue"}
      or max(kube_cronjob_status_last_successful_time{namespace="@namespace@",
      cronjob="@cronjob@"} or on () kube_cronjob_created{
      namespace="@namespace@",cronjob="@cronjob@"})
      < max(kube_cronjob_status_last_schedule_time{namespace="@namespace@",
      cronjob="@cronjob@"}) < time() - 3600)
    for: 1h
    labels: {severity: warning, job: "@job@"}
    annotations:
      summary: A scheduled snapshot of Consul is overdue.
      description: "To see why: @health@"
