# SPDX-License-Identifier: Apache-2.0
# Alert rules of etcfs for Prometheus. Give each cluster a job of its own, whose name begins with etcfs.
groups:
  - name: etcfs
    rules:
      # Each node reports the findings of `etcfs health` about the whole cluster. These rules make one alert of each.
      - alert: EtcfsError
        expr: max by (job, finding, member) (etcfs_finding{level="ERROR"})
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.job }}: {{ $labels.finding }}{{ with $labels.member }} on {{ . }}{{ end }}'
          description: Run `etcfs health` on a node. It explains the finding, and what to do about it.

      - alert: EtcfsWarning
        expr: max by (job, finding, member) (etcfs_finding{level="WARN"})
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }}: {{ $labels.finding }}{{ with $labels.member }} on {{ . }}{{ end }}'
          description: Run `etcfs health` on a node. It explains the finding, and what to do about it.

      - alert: EtcfsClusterDown
        expr: max by (job) (up{job=~"etcfs.*"}) == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: '{{ $labels.job }}: Prometheus cannot reach any node'
          description: Check `systemctl status etcfsd` on the nodes, and the network from Prometheus to them.

      - alert: EtcfsNodeDown
        expr: up{job=~"etcfs.*"} == 0 and on (job) max by (job) (up{job=~"etcfs.*"}) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }}: Prometheus cannot reach {{ $labels.instance }}'
          description: Check `systemctl status etcfsd` and the listen-metrics-urls setting on that machine.

      # Restarting five voters in turn can move the leader five times, and a node that starts counts one more.
      - alert: EtcfsFrequentElections
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total{job=~"etcfs.*"}[15m])) > 7
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }}: the leader keeps changing'
          description: Check the voters' network, disks and load, or raise election-timeout.

      - alert: EtcfsMountErrors
        expr: increase(etcfs_mount_errors_total{error="EIO"}[5m]) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }}: programs on {{ $labels.instance }} got I/O errors from the mount'
          description: This usually means that the node had no quorum. Check `journalctl -u etcfsd` on that machine.

      - alert: EtcfsSavesFailed
        expr: increase(etcfs_mount_save_failures_total[5m]) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }}: saves on {{ $labels.instance }} have failed'
          description: There was no quorum or no space. Run `etcfs health`, and check the files that were being saved.

      - alert: EtcfsSavesSlow
        expr: histogram_quantile(0.9, rate(etcfs_mount_save_duration_seconds_bucket[5m])) > 0.5
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }}: over 10% of saves on {{ $labels.instance }} take more than half a second'
          description: Check the disk latency and the round-trip times on the dashboard.

      - alert: EtcfsEventsMissed
        expr: increase(etcfs_replay_dropped_total[5m]) + increase(etcfs_replay_failed_total[5m]) > 0
        labels:
          severity: warning
        annotations:
          summary: '{{ $labels.job }}: watchers on {{ $labels.instance }} have missed changes'
          description: Reload the services that watch files there. Look for event_lost in `journalctl -u etcfsd`.
