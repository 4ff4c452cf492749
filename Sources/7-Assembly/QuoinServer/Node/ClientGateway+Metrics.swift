import ClientProtocol
internal import ClientServices
import HTTPAPI
import KeyValueStore
import NodeRuntime
import RaftCore
import RaftTypes
import Replica

// docs/reference/METRICS.md lists them all, in the same words.
extension ClientGateway {
  func writeMetrics(to page: inout MetricsPage) {
    ProcessFacts.write(to: &page)
    processMetrics?(&page)
    guard let loop = replica else { return }
    loop.turnTimes.write(
      "quoin_loop_turn_seconds", "Length of the replica loop's turns.", to: &page)
    loop.logTimes.write(
      "quoin_log_sync_seconds", "How long the disk took to make entries durable.", to: &page)
    if let free = directory.flatMap(FreeSpace.bytes) {
      page.gauge("quoin_disk_free_bytes", "Free space where the node's data is.", Double(free))
    }
    page.gauge(
      "quoin_backup_timestamp_seconds",
      "When this node last saved a snapshot as a backup, or gave one away, since 1970; 0: never.",
      max(Double(backupTime), Double(backups?.made ?? 0)))
    page.gauge(
      "quoin_backup_failing",
      "1 while this node's backups are not restorable, not up to date, or not copied.",
      backups?.failure == nil ? 0 : 1)
    page.gauge(
      "quoin_certificate_end_timestamp_seconds",
      "When the first certificate that this node needs ends, since 1970; 0: it has none.",
      security?.end ?? 0)
    page.gauge(
      "quoin_requests_open",
      "Streams, lock waiters and multi-step requests in progress, including their cleanup.",
      Double(services?.openContexts ?? 0))
    page.gauge(
      "quoin_watches", "Open watches and waits for a change.",
      Double(max(port.subscriptionCount, loop.replica.watchCount)))
    write(loop.replica, to: &page)
  }

  private func write(_ replica: Replica, to page: inout MetricsPage) {
    let status = replica.ownStatus
    page.gauge("quoin_raft_term", "Current term.", Double(status.term.number))
    page.gauge("quoin_raft_is_leader", "1 on the leader.", replica.state.core.isLeader ? 1 : 0)
    page.gauge(
      "quoin_raft_has_leader", "1 when a leader is known.", replica.state.core.leader == nil ? 0 : 1
    )
    if replica.state.core.isLeader {
      page.gauge(
        "quoin_cluster_can_lose",
        "Voters that may fail before writes stop; the leader alone knows, and says it.",
        Double(replica.state.core.spareVoters))
    }
    page.gauge("quoin_raft_last_index", "End of the log.", Double(status.lastIndex.number))
    page.gauge("quoin_raft_commit_index", "Committed entries.", Double(status.commitIndex.number))
    page.gauge("quoin_raft_applied_index", "Applied entries.", Double(status.appliedIndex.number))
    page.gauge(
      "quoin_raft_snapshot_index", "Newest snapshot.", Double(status.snapshotIndex.number))
    page.counter(
      "quoin_lease_reads_total", "Reads answered from a lease, without a round.",
      replica.leaseReads)
    page.counter(
      "quoin_recalled_entries_total", "Entries read back from the log's files.",
      replica.recalledEntries)
    page.gauge("quoin_store_revision", "Revision of the store.", Double(status.revision.number))
    page.gauge("quoin_store_keys", "Keys that exist.", Double(status.keys))
    page.gauge(
      "quoin_store_bytes", "Bytes of the keys that exist and of their values.",
      Double(replica.state.store.statistics.keyValueBytes))
    page.gauge(
      "quoin_store_history_bytes", "Bytes of old versions that can be read.",
      Double(replica.state.store.statistics.historyBytes))
    page.gauge(
      "quoin_store_history_records", "Old versions and tombstones that can be read.",
      Double(replica.state.store.statistics.historyRecords))
    page.gauge(
      "quoin_store_held_versions", "Versions dropped that somebody may still be reading.",
      Double(replica.state.store.heldVersions))
    writeHealth(of: replica, to: &page)
  }

  private func writeHealth(of replica: Replica, to page: inout MetricsPage) {
    page.gauge(
      "quoin_disk_log_bytes", "Bytes of log segments in use.",
      Double(replica.ownStatus.diskBytes))
    page.gauge(
      "quoin_memory_short", "1 while the node has reached its memory limit.",
      replica.memoryIsShort ? 1 : 0)
    page.gauge("quoin_disk_full", "1 while the disk refuses writes.", replica.isDiskFull ? 1 : 0)
    page.gauge(
      "quoin_vip_held", "1 while this node holds the virtual IP.", replica.holdsAddress ? 1 : 0)
    guard address?.report.mode != AddressReport.Mode.none else { return }
    page.gauge(
      "quoin_vip_lacking", "1 while this node leads and does not get the virtual IP.",
      replica.addressAbsence == nil ? 0 : 1)
    page.gauge(
      "quoin_vip_obstructed", "1 while this host's state keeps it from holding the virtual IP.",
      replica.addressObstacle == nil ? 0 : 1)
    addressReport.write(to: &page)
  }
}
