# promtool test rules docs/monitoring/alerts-test.yaml
rule_files: [alerts.yaml]
evaluation_interval: 15s

tests:
  - name: a healthy cluster fires no alerts
    interval: 15s
    input_series:
      - {series: 'up{job="quoin", instance="n1"}', values: 1x240}
      - {series: 'quoin_raft_has_leader{job="quoin", instance="n1"}', values: 1x240}
      - {series: 'quoin_cluster_can_lose{job="quoin", instance="n1"}', values: 1x240}
      - {series: 'quoin_raft_term{job="quoin", instance="n1"}', values: 3x240}
      - {series: 'quoin_raft_commit_index{job="quoin", instance="n1"}', values: 0+9000x240}
      - {series: 'quoin_raft_applied_index{job="quoin", instance="n1"}', values: 0+9000x240}
      - {series: 'quoin_disk_full{job="quoin", instance="n1"}', values: 0x240}
      - {series: 'quoin_disk_free_bytes{job="quoin", instance="n1"}', values: 9e9x240}
      - {series: 'quoin_memory_short{job="quoin", instance="n1"}', values: 0x240}
      - {series: 'quoin_vip_lacking{job="quoin", instance="n1"}', values: 0x240}
      - {series: 'quoin_vip_obstructed{job="quoin", instance="n1"}', values: 0x240}
      - {series: 'quoin_vip_conflicts_total{job="quoin", instance="n1"}', values: 2x240}
    promql_expr_test:
      - {expr: 'count(ALERTS) or vector(0)', eval_time: 50m, exp_samples: [{labels: "{}", value: 0}]}

  - name: no leader, after the grace period
    interval: 15s
    input_series:
      - {series: 'quoin_raft_has_leader{job="quoin", instance="n1"}', values: "1 1 0x10"}
      - {series: 'quoin_raft_has_leader{job="quoin", instance="n2"}', values: "1 1 0x10"}
    alert_rule_test:
      - {eval_time: 30s, alertname: QuoinNoLeader}
      - eval_time: 1m
        alertname: QuoinNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, job: quoin}
            exp_annotations:
              summary: The cluster has no leader and cannot accept writes.
              action: "Start the voters that kvctl status shows as unreachable. If most disks are lost, see docs/guides/RECOVERY.md."

  - name: one node down, no failure tolerance left
    interval: 15s
    input_series:
      - {series: 'up{job="quoin", instance="n2"}', values: "1 0x20"}
      - {series: 'quoin_raft_has_leader{job="quoin", instance="n1"}', values: 1x20}
      - {series: 'quoin_cluster_can_lose{job="quoin", instance="n1"}', values: "1 0x20"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - {labels: '{alertname="QuoinNodeDown"}', value: 1}
          - {labels: '{alertname="QuoinCannotLoseAnother"}', value: 1}

  - name: an overdue backup, and a cluster without backups
    interval: 1h
    input_series:
      - {series: 'quoin_raft_has_leader{job="quoin", instance="n1"}', values: 1x40}
      - {series: 'quoin_backup_timestamp_seconds{job="quoin", instance="n1"}', values: 0 0 7200x20 0x17}
      - {series: 'quoin_backup_timestamp_seconds{job="quoin", instance="n2"}', values: 0x40}
      - {series: 'quoin_backup_timestamp_seconds{job="other", instance="m1"}', values: 0x40}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 27h
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30h
        exp_samples:
          - {labels: '{alertname="QuoinBackupLate"}', value: 1}

  - name: leader churn, a lagging node, disks, memory, the virtual IP
    interval: 15s
    input_series:
      - {series: 'quoin_raft_has_leader{job="quoin", instance="n1"}', values: 1x80}
      - {series: 'quoin_raft_term{job="quoin", instance="n1"}', values: 1+1x80}
      - {series: 'quoin_raft_commit_index{job="quoin", instance="n1"}', values: 0+9000x80}
      - {series: 'quoin_raft_applied_index{job="quoin", instance="n1"}', values: 0+9000x80}
      - {series: 'quoin_raft_applied_index{job="quoin", instance="n2"}', values: 7x80}
      - {series: 'quoin_disk_full{job="quoin", instance="n2"}', values: 1x80}
      - {series: 'quoin_disk_free_bytes{job="quoin", instance="n3"}', values: 1900000000-10000000x80}
      - {series: 'quoin_memory_short{job="quoin", instance="n3"}', values: 1x80}
      - {series: 'quoin_log_sync_seconds_bucket{job="quoin", instance="n2", le="0.065536"}', values: 0x80}
      - {series: 'quoin_log_sync_seconds_bucket{job="quoin", instance="n2", le="0.262144"}', values: 0+50x80}
      - {series: 'quoin_log_sync_seconds_bucket{job="quoin", instance="n2", le="+Inf"}', values: 0+50x80}
      - {series: 'quoin_http_request_seconds_bucket{job="quoin", instance="n1", kind="write", le="0.5"}', values: 0x80}
      - {series: 'quoin_http_request_seconds_bucket{job="quoin", instance="n1", kind="write", le="1.0"}', values: 0+50x80}
      - {series: 'quoin_http_request_seconds_bucket{job="quoin", instance="n1", kind="write", le="+Inf"}', values: 0+50x80}
      - {series: 'quoin_http_responses_total{job="quoin", instance="n1", status="429"}', values: 0+300x80}
      - {series: 'quoin_http_connections_refused_total{job="quoin", instance="n1"}', values: 0+1x80}
      - {series: 'quoin_superseded{job="quoin", instance="n1"}', values: 1x80}
      - {series: 'quoin_superseded{job="quoin", instance="n2"}', values: 0x80}
      - {series: 'quoin_other_epochs{job="quoin", instance="n1"}', values: 0x80}
      - {series: 'quoin_other_epochs{job="quoin", instance="n2"}', values: 1x80}
      - {series: 'quoin_backup_failing{job="quoin", instance="n3"}', values: 1x80}
      - {series: 'quoin_certificate_end_timestamp_seconds{job="quoin", instance="n1"}', values: 864000x80}
      - {series: 'quoin_certificate_end_timestamp_seconds{job="quoin", instance="n2"}', values: 8640000x80}
      - {series: 'quoin_certificate_end_timestamp_seconds{job="quoin", instance="n3"}', values: 0x80}
      - {series: 'quoin_vip_lacking{job="quoin", instance="n1"}', values: 1x80}
      - {series: 'quoin_service_address_up{job="quoin", instance="n1", address="10.0.0.1"}', values: 0x80}
      - {series: 'quoin_learner_lag_seconds{job="quoin", instance="n4"}', values: 0+15x80}
      - {series: 'quoin_learner_lag_seconds{job="quoin", instance="n5"}', values: 0.04x80}
      - {series: 'quoin_vip_conflicts_total{job="quoin", instance="n1"}', values: 0+1x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 19m
        exp_samples:
          - {labels: '{alertname="QuoinLeaderChangesOften"}', value: 1}
          - {labels: '{alertname="QuoinNodeLags"}', value: 1}
          - {labels: '{alertname="QuoinDiskFull"}', value: 1}
          - {labels: '{alertname="QuoinDiskFillsUp"}', value: 1}
          - {labels: '{alertname="QuoinMemoryShort"}', value: 1}
          - {labels: '{alertname="QuoinSlowDisk"}', value: 1}
          - {labels: '{alertname="QuoinSlowRequests"}', value: 1}
          - {labels: '{alertname="QuoinRequestsRefused"}', value: 1}
          - {labels: '{alertname="QuoinConnectionsRefused"}', value: 1}
          - {labels: '{alertname="QuoinSuperseded"}', value: 1}
          - {labels: '{alertname="QuoinOtherEpoch"}', value: 1}
          - {labels: '{alertname="QuoinBackupFails"}', value: 1}
          - {labels: '{alertname="QuoinCertificateEnds"}', value: 1}
          - {labels: '{alertname="QuoinAddressLacking"}', value: 1}
          - {labels: '{alertname="QuoinAddressConflict"}', value: 1}
          - {labels: '{alertname="QuoinLearnerLags"}', value: 1}
          - {labels: '{alertname="QuoinServiceDown"}', value: 1}

  - name: an outage counts only if every node reports it
    interval: 15s
    input_series:
      - {series: 'quoin_raft_has_leader{job="quoin", instance="n1"}', values: 1x80}
      - {series: 'quoin_health_outage{job="quoin", instance="n1", verdict="no_quorum"}', values: 1x80}
      - {series: 'quoin_health_outage{job="quoin", instance="n2", verdict="degraded"}', values: 0x39 stale}
      - {series: 'quoin_health_outage{job="quoin", instance="n2", verdict="cannot_write"}', values: _x40 1x40}
      - {series: 'quoin_health_problems{job="quoin", instance="n2", code="clock_skew"}', values: 1x80}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="QuoinProblem"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="QuoinProblem"}', value: 1}
          - {labels: '{alertname="QuoinOutage"}', value: 1}

  - name: each service address has its own alerts
    interval: 15s
    input_series:
      - {series: 'quoin_service_addresses_down{job="quoin", instance="n1"}', values: 1x80}
      - {series: 'quoin_service_address_up{job="quoin", instance="n1", address="10.0.0.1", policy="spread"}', values: 0x80}
      - {series: 'quoin_service_address_standbys{job="quoin", instance="n1", address="10.0.0.1", policy="spread"}', values: 0x80}
      - {series: 'quoin_service_address_up{job="quoin", instance="n1", address="10.0.0.2", policy="spread"}', values: 1x80}
      - {series: 'quoin_service_address_standbys{job="quoin", instance="n1", address="10.0.0.2", policy="spread"}', values: 0x80}
      - {series: 'quoin_service_address_moves_total{job="quoin", instance="n1", address="10.0.0.2", policy="spread"}', values: 9x80}
      - {series: 'quoin_service_address_up{job="quoin", instance="n1", address="10.0.0.3", policy="follow"}', values: 1x80}
      - {series: 'quoin_service_address_standbys{job="quoin", instance="n1", address="10.0.0.3", policy="follow"}', values: 0x80}
      - {series: 'quoin_service_address_moves_total{job="quoin", instance="n1", address="10.0.0.3", policy="follow"}', values: 0+1x80}
    promql_expr_test:
      - expr: count by (alertname, address) (ALERTS{alertstate="firing", alertname=~"QuoinService.*"})
        eval_time: 19m
        exp_samples:
          - {labels: '{alertname="QuoinServiceDown", address="10.0.0.1"}', value: 1}
          - {labels: '{alertname="QuoinServiceNoStandby", address="10.0.0.2"}', value: 1}
          - {labels: '{alertname="QuoinServiceMovesOften", address="10.0.0.3"}', value: 1}

  - name: a pin alerts in place of the missing standby, and a rejected pin alerts
    interval: 15s
    input_series:
      - {series: 'quoin_service_address_up{job="quoin", instance="n1", address="10.0.0.1", name="db", policy="spread"}', values: 1x40}
      - {series: 'quoin_service_address_standbys{job="quoin", instance="n1", address="10.0.0.1", name="db", policy="spread"}', values: 0x40}
      - {series: 'quoin_service_address_pinned{job="quoin", instance="n2", address="10.0.0.1"}', values: 1x40}
      - {series: 'quoin_service_address_pinned{job="quoin", instance="n2", address="10.0.0.2"}', values: 0x40}
      - {series: 'quoin_service_address_pins_rejected{job="quoin", instance="n2"}', values: 0x40}
      - {series: 'quoin_service_address_pins_rejected{job="quoin", instance="n3"}', values: 1x40}
    promql_expr_test:
      - expr: count by (alertname, address, instance) (ALERTS{alertstate="firing", alertname=~"QuoinService.*"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="QuoinServicePinned", address="10.0.0.1"}', value: 1}
          - {labels: '{alertname="QuoinServicePinRejected", instance="n3"}', value: 1}

  - name: a second holder alerts
    interval: 15s
    input_series:
      - {series: 'quoin_service_address_overlaps_total{job="quoin", instance="n1", address="10.0.0.1"}', values: 2x40}
      - {series: 'quoin_service_address_overlaps_total{job="quoin", instance="n2", address="10.0.0.1"}', values: 0x20 1x20}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing", alertname=~"QuoinService.*"})
        eval_time: 9m
        exp_samples:
          - {labels: '{alertname="QuoinServiceHadTwoHolders", instance="n2"}', value: 1}

  - name: a backend that is down alerts unless it is drained
    interval: 15s
    input_series:
      - {series: 'quoin_backend_up{job="quoin", instance="n1", backend="10.0.0.4:80"}', values: 0x20}
      - {series: 'quoin_backend_weight{job="quoin", instance="n1", backend="10.0.0.4:80"}', values: 1x20}
      - {series: 'quoin_backend_up{job="quoin", instance="n1", backend="10.0.0.5:80"}', values: 0x20}
      - {series: 'quoin_backend_weight{job="quoin", instance="n1", backend="10.0.0.5:80"}', values: 0x20}
    promql_expr_test:
      - expr: count by (backend) (ALERTS{alertstate="firing", alertname="QuoinBackendDown"})
        eval_time: 4m
        exp_samples:
          - {labels: '{backend="10.0.0.4:80"}', value: 1}
