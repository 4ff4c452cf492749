# Prometheus alerting rules. Scrape every node, as described in docs/reference/METRICS.md.
# To test: promtool test rules docs/monitoring/alerts-test.yaml
groups:
  - name: quoin
    rules:
      - alert: QuoinNoLeader
        # absent() covers a cluster whose nodes are all down.
        expr: max by (job) (quoin_raft_has_leader) == 0 or absent(quoin_raft_has_leader)
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: The cluster has no leader and cannot accept writes.
          action: "Start the voters that kvctl status shows as unreachable. If most disks are lost, see docs/guides/RECOVERY.md."

      - alert: QuoinOutage
        # A node that is cut off from a working majority reports an outage alone.
        expr: min by (job) (quoin_health_outage) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Clients cannot write, are refused, or do not reach an address."
          action: "Run kvctl doctor."

      - alert: QuoinProblem
        # The codes that have no alert of their own.
        expr: >-
          max by (job, code) (quoin_health_problems{code=~"files_lost|files_rewritten|rejected|link_down|network_slow|disk_slow|cpu_slow|writes_slow|disk_error|audit_failing|log_blocked|clients_closed|disk_hung|disk_low|log_corrupt|state_corrupt|state_differs|memory_low|duplicate_node|settings_differ|restart_pending|tls_reload_failed|name_unresolved|clock_skew|snapshot_failed|vip_unverified|vip_no_standby"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The cluster has the problem {{ $labels.code }}."
          action: "Run kvctl doctor."

      - alert: QuoinSuperseded
        expr: quoin_superseded == 1
        labels: {severity: critical}
        annotations:
          summary: "A later recovery epoch has superseded {{ $labels.instance }}, which accepts no writes."
          action: "Rejoin the node to the recovered cluster, or keep this one with kvctl recover dismiss. See docs/guides/RECOVERY.md."

      - alert: QuoinOtherEpoch
        expr: quoin_other_epochs > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has met another recovery of its cluster; both may accept writes."
          action: "Find it with kvctl status, and choose the cluster to keep. After a drill, run kvctl recover dismiss."

      - alert: QuoinNodeDown
        expr: up{job=~".*quoin.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is unreachable."
          action: "Check journalctl -u quoin-kvnode on that machine."

      - alert: QuoinCannotLoseAnother
        expr: min by (job) (quoin_cluster_can_lose) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The cluster will lose quorum if one more voter fails.
          action: "Find the unreachable or lagging node with kvctl status. Replace a lost machine with kvctl member replace."

      - alert: QuoinLeaderChangesOften
        expr: max by (job) (changes(quoin_raft_term[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: The leader changed more than four times in 15 minutes.
          action: "Check disk latency (quoin_log_sync_seconds), CPU load (quoin_loop_turn_seconds) and the network. Set profile: wan for longer election timeouts."

      - alert: QuoinNodeLags
        # Ignores a node that is catching up, for example after a restart.
        expr: >-
          scalar(max(quoin_raft_commit_index)) - quoin_raft_applied_index > 10000
          and delta(quoin_raft_applied_index[5m]) < 1000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | humanize }} entries behind and is not catching up."
          action: "Check /readyz?verbose on that node."

      - alert: QuoinDiskFull
        expr: quoin_disk_full == 1
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full; the node cannot write."
          action: Free space on the node.data volume; the node resumes automatically.

      - alert: QuoinDiskFillsUp
        expr: quoin_disk_free_bytes < 2e9 and predict_linear(quoin_disk_free_bytes[1h], 6 * 3600) < 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within six hours."
          action: Free space or enlarge the volume.

      - alert: QuoinMemoryShort
        expr: quoin_memory_short == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has reached its memory limit."
          action: "Delete keys, run kvctl compact, or lower history.keep in node.yaml."

      - alert: QuoinSlowDisk
        expr: >-
          histogram_quantile(0.99, sum by (instance, le) (rate(quoin_log_sync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 log sync latency of {{ $labels.instance }} exceeds 100 ms."
          action: Every write waits for a quorum of disks. Check for other processes using this disk.

      - alert: QuoinSlowRequests
        expr: >-
          histogram_quantile(0.99, sum by (job, kind, le) (rate(quoin_http_request_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The p99 {{ $labels.kind }} latency exceeds 500 ms."
          action: "See Sizing in docs/reference/PERFORMANCE.md."

      - alert: QuoinConnectionsRefused
        expr: increase(quoin_http_connections_refused_total[5m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is at its connection limit."
          action: Look for clients that leak connections. The node's log names the limit.

      - alert: QuoinRequestsRefused
        expr: sum by (job) (rate(quoin_http_responses_total{status="429"}[5m])) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The cluster is overloaded and is rejecting requests with 429.
          action: Spread the load, or make clients honour Retry-After.

      - alert: QuoinBackupLate
        # The last backup may come from any node, even one that is down. Does not fire if no node
        # has reported a backup for a week.
        expr: >-
          time() - (max by (job) (max_over_time(quoin_backup_timestamp_seconds[7d])) > 0) > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: "The last backup was made {{ $value | humanizeDuration }} ago."
          action: "Check the node that has backup.to set. To back up immediately, run kvctl snapshot save FILE."

      - alert: QuoinBackupFails
        expr: quoin_backup_failing == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The backups of {{ $labels.instance }} are unrestorable, stale or not copied."
          action: "Check the node's log and kvctl status. Once the cause is fixed, it writes a new snapshot automatically."

      - alert: QuoinCertificateEnds
        # Fires together with the problem certificate_expiring, and also names the node.
        expr: (quoin_certificate_end_timestamp_seconds > 0) - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          action: "Replace the certificate named in the node's log; no restart is needed."

      - alert: QuoinAddressLacking
        expr: quoin_vip_lacking == 1 or quoin_vip_obstructed == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot hold the virtual IP."
          action: "Run kvctl vip status for the cause."

      - alert: QuoinAddressConflict
        expr: increase(quoin_vip_conflicts_total[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: Another host on the network is using the virtual IP.
          action: "Identify the host with kvctl vip observe, and remove the address from it."

      - alert: QuoinLearnerLags
        expr: quoin_learner_lag_seconds > 30
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The learner {{ $labels.instance }} may lack the last {{ $value | humanizeDuration }} of writes."
          action: "Check the link between the sites, and kvctl status on both. A promotion now would lose those writes."

      - alert: QuoinServiceDown
        expr: max without (instance) (quoin_service_address_up) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: '{{ or $labels.address "A service address" }} has no healthy holder.'
          action: "Run kvctl address ls for each node's reason."

      - alert: QuoinServiceNoStandby
        # With the policy follow, the check passes on only one node by design.
        expr: >-
          max without (instance) (quoin_service_address_standbys{policy!="follow"}) == 0
          and max without (instance) (quoin_service_address_up) == 1
          unless ignoring (name, policy) max without (instance) (quoin_service_address_pinned) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} at {{ $labels.address }} cannot fail over."
          action: "Run kvctl address ls for each node's reason."

      - alert: QuoinServicePinned
        expr: max without (instance) (quoin_service_address_pinned) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.address }} is pinned and does not fail over."
          action: "After the maintenance, run kvctl address unpin {{ $labels.address }}."

      - alert: QuoinServicePinRejected
        expr: quoin_service_address_pins_rejected > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} had a pin that the cluster rejected."
          action: "Two hosts may have served the address that kvctl status names. Check the service's data."

      - alert: QuoinServiceHadTwoHolders
        expr: increase(quoin_service_address_overlaps_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} held {{ $labels.address }} beside another host."
          action: "Check the hosts' network segment. kvctl address history shows the time."

      - alert: QuoinBackendDown
        # A drained backend may be down for maintenance.
        expr: >-
          max without (instance) (quoin_backend_up) == 0
          and max without (instance) (quoin_backend_weight) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Backend {{ $labels.backend }} of {{ $labels.name }} is down."
          action: "Run kvctl balancer ls for the reason."

      - alert: QuoinServiceMovesOften
        expr: max without (instance) (increase(quoin_service_address_moves_total[15m])) > 4
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.name }} at {{ $labels.address }} keeps moving between nodes."
          action: "Run kvctl address history {{ $labels.address }} for the reasons."
