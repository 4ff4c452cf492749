# Alerts for Prometheus. They need the metrics of every node: docs/reference/METRICS.md says how, and what each
# alert means. Tested by alerts-test.yaml: promtool test rules docs/monitoring/alerts-test.yaml
groups:
  - name: quoin
    rules:
      - alert: QuoinNoLeader
        # The members that are left say so; a cluster that is gone as a whole says nothing.
        expr: max by (job) (quoin_raft_has_leader) == 0 or absent(quoin_raft_has_leader)
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: The cluster has no leader, so nothing can be written.
          action: "kvctl status says which voters do not answer: start them. When a majority of the disks is lost, see docs/guides/RECOVERY.md."

      - alert: QuoinNodeDown
        expr: up{job=~".*quoin.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          action: "journalctl -u quoin-kvnode on that machine says why it stopped."

      - alert: QuoinCannotLoseAnother
        expr: min by (job) (quoin_cluster_can_lose) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Writes are served, but stop when one more node fails.
          action: "kvctl status says who is missing or behind. A lost machine is replaced with kvctl member replace."

      - alert: QuoinLeaderChangesOften
        expr: max by (job) (changes(quoin_raft_term[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: The leader changed more than four times in a quarter of an hour.
          action: "Look for a slow disk (quoin_log_sync_seconds), a busy machine (quoin_loop_turn_seconds) or a bad network; profile: wan bears longer silences."

      - alert: QuoinNodeLags
        # While it grows: a node that catches up after a restart is as it should be.
        expr: >-
          scalar(max(quoin_raft_commit_index)) - quoin_raft_applied_index > 10000
          and delta(quoin_raft_applied_index[5m]) < 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | humanize }} entries behind and does not catch up."
          action: "Its /readyz?verbose says what it waits for."

      - alert: QuoinDiskFull
        expr: quoin_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full: it takes no writes."
          action: Free space on the volume of node.data; the node goes on by itself.

      - alert: QuoinDiskFillsUp
        expr: quoin_disk_free_bytes < 2e9 and predict_linear(quoin_disk_free_bytes[1h], 6 * 3600) < 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full within six hours."
          action: Free space, or give it a larger volume.

      - alert: QuoinMemoryShort
        expr: quoin_memory_short == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has reached its memory limit."
          action: "Delete keys, or keep less history: history.keep in node.yaml, or kvctl compact."

      - alert: QuoinSlowDisk
        expr: >-
          histogram_quantile(0.99, sum by (instance, le) (rate(quoin_log_sync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One in a hundred syncs of {{ $labels.instance }} takes longer than 100 ms."
          action: Every write waits for a majority of the disks. Look for other programs on this one.

      - alert: QuoinSlowRequests
        expr: >-
          histogram_quantile(0.99, sum by (job, kind, le) (rate(quoin_http_request_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "One {{ $labels.kind }} in a hundred takes longer than half a second."
          action: "docs/reference/PERFORMANCE.md says what a request waits for."

      - alert: QuoinRequestsRefused
        expr: sum by (job) (rate(quoin_http_responses_total{status="429"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The nodes refuse requests, because too many wait.
          action: Spread the load, or let clients wait as Retry-After says.

      - alert: QuoinBackupLate
        # Any node may have made the last one, and may be gone. Silent where no node has told of a
        # backup for a week.
        expr: >-
          time() - (max by (job) (max_over_time(quoin_backup_timestamp_seconds[7d])) > 0) > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: "The last backup was made {{ $value | humanizeDuration }} ago."
          action: "Look at the node that has backup.to; kvctl snapshot save FILE makes one now."

      - alert: QuoinBackupFails
        expr: quoin_backup_failing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has backups that are not restorable, not up to date, or not copied."
          action: "Its log and kvctl status say why; it writes a new snapshot by itself once the cause is gone."

      - alert: QuoinCertificateEnds
        expr: (quoin_certificate_end_timestamp_seconds > 0) - time() < 21 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}."
          action: "Its log says which. Replace the file; no restart is needed."

      - alert: QuoinAddressLacking
        expr: quoin_vip_lacking == 1 or quoin_vip_obstructed == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot hold the cluster's address."
          action: "kvctl vip status says what is in the way."

      - alert: QuoinAddressConflict
        expr: increase(quoin_vip_conflicts_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: Somebody else on the network answers for the cluster's address.
          action: "kvctl vip observe names the machine; take the address away from it."
