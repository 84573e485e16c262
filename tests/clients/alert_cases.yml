# SPDX-License-Identifier: Apache-2.0
# For `promtool test rules`: when the alerts fire with their real times, and when they must not.
rule_files: [../../mountd/prometheus/alerts.yml]
evaluation_interval: 1m
tests:
  - name: a finding that all nodes report is one alert, and a short one is none
    interval: 1m
    input_series:
      - {series: 'etcfs_finding{job="etcfs",instance="a",finding="voter_down",level="WARN",member="n3"}', values: 1x9}
      - {series: 'etcfs_finding{job="etcfs",instance="b",finding="voter_down",level="WARN",member="n3"}', values: 1x9}
      - {series: 'etcfs_finding{job="etcfs",instance="a",finding="lag",level="WARN",member="n2"}', values: 1x3 stale}
      - {series: 'etcfs_finding{job="etcfs",instance="a",finding="quota",level="ERROR"}', values: 1x9}
    alert_rule_test:
      - {eval_time: 0m, alertname: EtcfsError}
      - eval_time: 1m
        alertname: EtcfsError
        exp_alerts:
          - exp_labels: {job: etcfs, finding: quota, severity: critical}
            exp_annotations:
              summary: 'etcfs: quota'
              description: &health Run `etcfs health` on a node. It explains the finding, and what to do about it.
      - {eval_time: 4m, alertname: EtcfsWarning}
      - eval_time: 5m
        alertname: EtcfsWarning
        exp_alerts:
          - exp_labels: {job: etcfs, finding: voter_down, member: n3, severity: warning}
            exp_annotations: {summary: 'etcfs: voter_down on n3', description: *health}

  - name: a whole cluster that is down is one alert, and other jobs do not count
    interval: 1m
    input_series:
      - {series: 'up{job="etcfs",instance="a"}', values: 1x9}
      - {series: 'up{job="etcfs",instance="b"}', values: 0x9}
      - {series: 'up{job="etcfs-lab",instance="c"}', values: 0x9}
      - {series: 'up{job="etcfs-lab",instance="d"}', values: 0x9}
      - {series: 'up{job="node",instance="e"}', values: 0x9}
    promql_expr_test:
      - expr: &firing count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="EtcfsClusterDown",job="etcfs-lab"}', value: 1}
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="EtcfsClusterDown",job="etcfs-lab"}', value: 1}
          - {labels: '{alertname="EtcfsNodeDown",job="etcfs",instance="b"}', value: 1}

  - name: restarts in turn are not frequent elections
    interval: 1m
    input_series:
      - {series: 'etcd_server_leader_changes_seen_total{job="etcfs",instance="a"}', values: 9x15 10 11 1 2 3 4x9}
      - {series: 'etcd_server_leader_changes_seen_total{job="etcfs-lab",instance="c"}', values: 1+1x30}
      - {series: 'etcd_server_leader_changes_seen_total{job="etcd",instance="e"}', values: 1+1x30}
    promql_expr_test:
      - expr: *firing
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="EtcfsFrequentElections",job="etcfs-lab"}', value: 1}

  - name: one error, failed save or missed event fires for five minutes, and an absent file never
    interval: 1m
    input_series:
      - {series: 'etcfs_mount_errors_total{job="etcfs",instance="a",error="EIO"}', values: 0 0 1x9}
      - {series: 'etcfs_mount_errors_total{job="etcfs",instance="b",error="ENOENT"}', values: 0+100x11}
      - {series: 'etcfs_mount_save_failures_total{job="etcfs",instance="a"}', values: 0 0 1x9}
      - {series: 'etcfs_replay_dropped_total{job="etcfs",instance="a"}', values: 0 0 1x9}
      - {series: 'etcfs_replay_failed_total{job="etcfs",instance="a"}', values: 0x11}
      - {series: 'etcfs_replay_dropped_total{job="etcfs",instance="b"}', values: 0x11}
      - {series: 'etcfs_replay_failed_total{job="etcfs",instance="b"}', values: 0 0 1x9}
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples:
          - {labels: '{alertname="EtcfsMountErrors",job="etcfs",instance="a"}', value: 1}
          - {labels: '{alertname="EtcfsSavesFailed",job="etcfs",instance="a"}', value: 1}
          - {labels: '{alertname="EtcfsEventsMissed",job="etcfs",instance="a"}', value: 1}
          - {labels: '{alertname="EtcfsEventsMissed",job="etcfs",instance="b"}', value: 1}
      - {expr: *firing, eval_time: 8m}

  - name: saves that stay slow fire, and one slow save does not
    interval: 1m
    input_series:
      - {series: 'etcfs_mount_save_duration_seconds_bucket{job="etcfs",instance="a",le="0.512"}', values: 0+8x20}
      - {series: 'etcfs_mount_save_duration_seconds_bucket{job="etcfs",instance="a",le="+Inf"}', values: 0+10x20}
      - {series: 'etcfs_mount_save_duration_seconds_bucket{job="etcfs",instance="b",le="0.512"}', values: 0x20}
      - {series: 'etcfs_mount_save_duration_seconds_bucket{job="etcfs",instance="b",le="+Inf"}', values: 0 1x19}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m}
      - expr: *firing
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="EtcfsSavesSlow",job="etcfs",instance="a"}', value: 1}
