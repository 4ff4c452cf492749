import ClientProtocol
internal import ClientServices
import Determinism
import HTTPAPI
import KeyValueStore
import NodeRuntime
import RaftCore
import RaftTypes
import Replica

// Keep the names and help texts in sync with docs/reference/METRICS.md.
extension ClientAPIBackend {
  var metrics: NodeMetricsSample.ReplicaSample? {
    var page = MetricsPage()
    writeMetrics(to: &page)
    let addresses = replica.flatMap { page.writeServiceAddresses(of: $0.replica) }
    return NodeMetricsSample.ReplicaSample(
      page: page, addresses: addresses, isLeader: replica?.replica.state.core.isLeader == true,
      openContexts: services?.openContexts ?? 0, version: version,
      directory: directory, memoryLimit: memoryLimit, processMetrics: processMetrics)
  }

  private func writeMetrics(to page: inout MetricsPage) {
    guard let loop = replica else { return }
    loop.iterationTimes.write(
      "quoin_loop_turn_seconds", "Duration of event-loop iterations.", to: &page)
    loop.logTimes.write(
      "quoin_log_sync_seconds", "Latency of syncing log entries to disk.", to: &page)
    page.gauge(
      "quoin_backup_timestamp_seconds",
      "Unix time of this node's last backup or snapshot download; 0 if none.",
      max(Double(backupTime), Double(backups?.lastSnapshotTime ?? 0)))
    page.gauge(
      "quoin_backup_failing",
      "1 while this node's backups are unrestorable, stale or not copied.",
      backups?.failure == nil ? 0 : 1)
    page.gauge(
      "quoin_certificate_end_timestamp_seconds",
      "Unix time when this node's first certificate expires; 0 if it has none.",
      security?.expiry ?? 0)
    page.gauge(
      "quoin_watches", "Open watches and long polls.",
      Double(max(port.subscriptionCount, loop.replica.watchCount)))
    if let lag = reporter?.lag.current {
      page.gauge(
        "quoin_learner_lag_seconds",
        "Age of the oldest acknowledged write that this node may lack. Learners only.",
        Double(lag.milliseconds) / 1000)
    }
    let others = epochs?.monitor.epochs ?? []
    page.gauge(
      "quoin_superseded", "1 while a later recovery epoch keeps this node from accepting writes.",
      others.contains { $0.state == .superseding } ? 1 : 0)
    page.gauge(
      "quoin_other_epochs",
      "Later epochs and separate recoveries seen recently that only raise an alert.",
      Double(others.count { $0.state == .seen }))
    write(loop.replica, to: &page)
    writeSpeed(of: loop.replica, to: &page)
    writeEtcdMetrics(to: &page)
  }

  private func writeSpeed(of replica: Replica, to page: inout MetricsPage) {
    let details = replica.localStatus.details
    if let time = details?.syncMicroseconds {
      page.gauge(
        "quoin_disk_probe_seconds", "Median time of the latest probes to write and sync a page.",
        Double(time) / 1e6)
    }
    if let delay = details?.schedulingDelayMicroseconds {
      page.gauge(
        "quoin_scheduling_delay_seconds", "Median delay of the replica's timer in the last 10 s.",
        Double(delay) / 1e6)
    }
    let name = "quoin_peer_round_trip_seconds"
    page.begin(name, "Least round trip of the latest probes of another voter.", type: "gauge")
    for (peer, time) in replica.roundTrips {
      page.sample(name, labels: "peer=\"\(peer.number)\"", Double(time.nanoseconds) / 1e9)
    }
    page.gauge(
      "quoin_avoided", "1 while this node is the last choice, because it is or was slow.",
      replica.isAvoided ? 1 : 0)
    page.counter(
      "quoin_slow_handovers_total", "Attempts to give up leadership because this node was slow.",
      replica.slowHandovers)
  }

  private func write(_ replica: Replica, to page: inout MetricsPage) {
    let status = replica.localStatus
    page.gauge("quoin_raft_term", "Current term.", Double(status.term.number))
    page.gauge("quoin_raft_is_leader", "1 on the leader.", replica.state.core.isLeader ? 1 : 0)
    page.gauge(
      "quoin_raft_has_leader", "1 when a leader is known.", replica.state.core.leader == nil ? 0 : 1
    )
    page.gauge("quoin_raft_last_index", "Last log index.", Double(status.lastIndex.number))
    page.gauge(
      "quoin_raft_commit_index", "Last committed log index.", Double(status.commitIndex.number))
    page.gauge(
      "quoin_raft_applied_index", "Last applied log index.", Double(status.appliedIndex.number))
    page.gauge(
      "quoin_raft_snapshot_index", "Index of the latest snapshot.",
      Double(status.snapshotIndex.number))
    page.counter(
      "quoin_lease_reads_total", "Lease reads, served without a quorum round trip.",
      replica.leaseReads)
    page.counter(
      "quoin_recalled_entries_total", "Log entries read back from disk.",
      replica.entriesReadBack)
    page.counter(
      "quoin_log_discards_total", "Times that torn, corrupt, lost or forked entries were dropped.",
      startupDiscards + replica.discards)
    page.gauge("quoin_store_revision", "Current revision.", Double(status.revision.number))
    page.gauge("quoin_store_keys", "Live keys.", Double(status.keys))
    page.gauge(
      "quoin_store_bytes", "Size of live keys and values.",
      Double(replica.state.store.statistics.keyValueBytes))
    page.gauge(
      "quoin_store_history_bytes", "Size of the MVCC history.",
      Double(replica.state.store.statistics.historyBytes))
    page.gauge(
      "quoin_store_history_records", "Old versions and tombstones in the MVCC history.",
      Double(replica.state.store.statistics.historyRecords))
    page.gauge(
      "quoin_store_held_versions", "Compacted versions still held for readers.",
      Double(replica.state.store.heldVersions))
    writeHealth(of: replica, to: &page)
  }

  private func writeHealth(of replica: Replica, to page: inout MetricsPage) {
    let status = replica.localStatus
    let name = "quoin_node_condition"
    page.begin(name, "1 for each condition that this node reports.", type: "gauge")
    let conditions = status.conditions.filter { $0.message != StatusPhrase.copyWithNothingDisabled }
    for code in HealthCode.allCases where conditions.contains(where: { $0.code == code }) {
      page.sample(name, labels: #"code="\#(code.rawValue)""#, 1)
    }
    page.gauge("quoin_disk_log_bytes", "Size of log segments in use.", Double(status.diskBytes))
    page.gauge(
      "quoin_memory_short", "1 while the node is at its memory limit.",
      replica.isMemoryLow ? 1 : 0)
    page.gauge("quoin_disk_full", "1 while the disk is full.", replica.isDiskFull ? 1 : 0)
    page.gauge(
      "quoin_vip_held", "1 while this node holds the virtual IP.", replica.holdsAddress ? 1 : 0)
    guard address?.report.mode != VIPReport.Mode.none else { return }
    page.gauge(
      "quoin_vip_lacking", "1 while this node is leader but cannot acquire the virtual IP.",
      replica.vipFailureReason == nil ? 0 : 1)
    page.gauge(
      "quoin_vip_obstructed", "1 while a problem on this host prevents holding the virtual IP.",
      replica.addressProblem == nil ? 0 : 1)
    vipReport.write(to: &page)
  }
}
