# For `promtool test rules`, beside the rules.yml of the cluster "consul" in the namespace "shop".
rule_files: [rules.yml]
evaluation_interval: 1m
tests:
- name: healthy and idle, without TLS, beside another cluster in trouble
  input_series:
  - &leads {series: 'consul_server_isLeader{job="shop/consul",instance="a"}', values: 1x30}
  - &follows {series: 'consul_server_isLeader{job="shop/consul",instance="b"}', values: 0x30}
  - {series: 'up{job="shop/consul",instance="a"}', values: 1x30}
  - {series: 'consul_autopilot_failure_tolerance{job="shop/consul",instance="a"}', values: 1x30}
  - {series: 'consul_autopilot_failure_tolerance{job="shop/consul",instance="b"}', values: 0x30}
  - {series: 'consul_raft_state_leader{job="shop/consul",instance="a"}', values: 9x30}
  - {series: 'consul_raft_commitTime_sum{job="shop/consul",instance="a"}', values: 9000x30}
  - {series: 'consul_raft_commitTime_count{job="shop/consul",instance="a"}', values: 1x30}
  - {series: 'consul_agent_tls_cert_expiry{job="shop/consul",instance="a"}', values: 0x30}
  - {series: 'up{job="other/consul",instance="a"}', values: 0x30}
  - {series: 'consul_agent_tls_cert_expiry{job="other/consul",instance="a"}', values: 5x30}
  promql_expr_test:
  - &silent {expr: 'count_over_time(ALERTS{alertstate="firing"}[30m])', eval_time: 30m, exp_samples: []}

- name: a restart, with two minutes for each server, and values just below the limits
  input_series:
  - {series: 'up{job="shop/consul",instance="a"}', values: 1x8 0 0 1x20}
  - {series: 'up{job="shop/consul",instance="b"}', values: 1x4 0 0 1x24}
  - {series: 'consul_server_isLeader{job="shop/consul",instance="a"}', values: 1x8 stale _ 0x20}
  - {series: 'consul_server_isLeader{job="shop/consul",instance="b"}', values: 0x9 1x20}
  - {series: 'consul_autopilot_failure_tolerance{job="shop/consul",instance="a"}', values: 1x2 0x8 1x20}
  - {series: 'consul_autopilot_failure_tolerance{job="shop/consul",instance="b"}', values: 1x2 0x8 1x20}
  - {series: 'consul_raft_state_leader{job="shop/consul",instance="a"}', values: 7x8 stale _ 0x20}
  - {series: 'consul_raft_state_leader{job="shop/consul",instance="b"}', values: 0x9 1 2 3x18}
  - {series: 'consul_raft_commitTime_sum{job="shop/consul",instance="a"}', values: 0+4900x30}
  - {series: 'consul_raft_commitTime_count{job="shop/consul",instance="a"}', values: 0+10x30}
  - {series: 'consul_agent_tls_cert_expiry{job="shop/consul",instance="a"}', values: 2600000x30}
  promql_expr_test: [*silent]

- name: no leader
  input_series: [*follows]
  alert_rule_test:
  - {alertname: ConsulNoLeader, eval_time: 1m}
  - &no-leader
    alertname: ConsulNoLeader
    eval_time: 2m
    exp_alerts:
    - exp_labels: {job: shop/consul, severity: critical}
      exp_annotations:
        summary: No Consul server that Prometheus reaches is the leader.
        description: &health 'To see why: kubectl consul health -n shop'

- name: no server is left
  alert_rule_test: [*no-leader]

- name: no failure is tolerated
  input_series:
  - *leads
  - {series: 'consul_autopilot_failure_tolerance{job="shop/consul",instance="a"}', values: 0x30}
  - {series: 'consul_autopilot_failure_tolerance{job="shop/consul",instance="b"}', values: 1x30}
  alert_rule_test:
  - alertname: ConsulNoFailureTolerated
    eval_time: 10m
    exp_alerts:
    - exp_labels: &warning {job: shop/consul, severity: warning}
      exp_annotations: {summary: Consul loses its quorum if one more server fails., description: *health}

- name: repeated elections
  input_series:
  - {series: 'consul_raft_state_leader{job="shop/consul",instance="a"}', values: 0x10 1 1 2x20}
  - {series: 'consul_raft_state_leader{job="shop/consul",instance="b"}', values: 0x11 1 1 2x20}
  alert_rule_test:
  - alertname: ConsulRepeatedElections
    eval_time: 15m
    exp_alerts:
    - exp_labels: *warning
      exp_annotations: {summary: Consul has elected a leader 4 times or more in 10 minutes., description: *health}
  - {alertname: ConsulRepeatedElections, eval_time: 30m}

- name: slow commits
  input_series:
  - {series: 'consul_raft_commitTime_sum{job="shop/consul",instance="a"}', values: 0+5100x30}
  - {series: 'consul_raft_commitTime_count{job="shop/consul",instance="a"}', values: 0+10x30}
  alert_rule_test:
  - {alertname: ConsulSlowCommits, eval_time: 9m}
  - alertname: ConsulSlowCommits
    eval_time: 12m
    exp_alerts:
    - exp_labels: *warning
      exp_annotations:
        summary: Consul needs more than 500 ms for a write, on average.
        description: 'To see why: kubectl consul health -n shop --deep'

- name: a server is down
  input_series:
  - {series: 'up{job="shop/consul",instance="a"}', values: 1x30}
  - {series: 'up{job="shop/consul",instance="b"}', values: 0x30}
  alert_rule_test:
  - alertname: ConsulServerDown
    eval_time: 3m
    exp_alerts:
    - exp_labels: {job: shop/consul, instance: b, severity: warning}
      exp_annotations: {summary: Prometheus cannot scrape the Consul server b., description: *health}

- name: a certificate ends, and has ended
  input_series:
  - {series: 'consul_agent_tls_cert_expiry{job="shop/consul",instance="a"}', values: 2500000x10 -60x10}
  - {series: 'consul_agent_tls_cert_expiry{job="shop/consul",instance="b"}', values: 9000000x20}
  alert_rule_test:
  - alertname: ConsulCertificateExpires
    eval_time: 5m
    exp_alerts: &expires
    - exp_labels: *warning
      exp_annotations:
        summary: The certificate of a Consul server has less than 30 days left.
        description: 'To see what to do: kubectl consul health -n shop'
  - {alertname: ConsulCertificateExpires, eval_time: 15m, exp_alerts: *expires}

- name: the CA expires before the renewal, and the certificate is then issued again
  input_series:
  - {series: 'consul_agent_tls_cert_expiry{job="shop/consul",instance="a"}', values: 7000000x20}
  - {series: 'kubectl_consul_finding{namespace="shop",statefulset="consul",name="authority-expires-first"}', values: 1x5 stale}
  - {series: 'kubectl_consul_finding{namespace="other",statefulset="consul",name="authority-expires"}', values: 1x20}
  alert_rule_test:
  - alertname: ConsulCAExpires
    eval_time: 5m
    exp_alerts:
    - exp_labels: *warning
      exp_annotations:
        summary: A CA of Consul expires soon, or before the next renewal.
        description: 'To see what to do: kubectl consul health -n shop'
  - {alertname: ConsulCAExpires, eval_time: 15m}

- name: a daily job that takes half an hour, beside an overdue one of another cluster
  input_series:
  - &created {series: 'kube_cronjob_created{namespace="shop",cronjob="consul-snapshot"}', values: -900000x150}
  - &due {series: 'kube_cronjob_status_last_schedule_time{namespace="shop",cronjob="consul-snapshot"}', values: 0x150}
  - {series: 'kube_cronjob_status_last_successful_time{namespace="shop",cronjob="consul-snapshot"}', values: -84600x30 1800x120}
  - {series: 'kubectl_consul_finding{namespace="other",statefulset="consul",name="snapshots-overdue"}', values: 1x150}
  promql_expr_test:
  - {expr: 'count_over_time(ALERTS{alertname="ConsulSnapshotTooOld",alertstate="firing"}[150m])', eval_time: 150m, exp_samples: []}

- name: the job that was due has not succeeded
  input_series:
  - *created
  - *due
  - {series: 'kube_cronjob_status_last_successful_time{namespace="shop",cronjob="consul-snapshot"}', values: -84600x150}
  alert_rule_test:
  - {alertname: ConsulSnapshotTooOld, eval_time: 55m}
  - &overdue
    alertname: ConsulSnapshotTooOld
    eval_time: 65m
    exp_alerts:
    - exp_labels: *warning
      exp_annotations: {summary: A scheduled snapshot of Consul is overdue., description: *health}

- name: no job has ever succeeded
  input_series: [*created, *due]
  alert_rule_test: [*overdue]

- name: health says that it is overdue
  input_series:
  - {series: 'kubectl_consul_finding{namespace="shop",statefulset="consul",name="snapshots-overdue",code="CON541"}', values: 1x150}
  alert_rule_test: [*overdue]
