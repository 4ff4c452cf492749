import ClientProtocol
import EtcdAPI
import HTTPAPI
import KeyValueStore
import NodeRuntime
import PeerSockets
import RaftCore
import RaftTypes
import Replica

// The metrics used by etcd's standard alerts and dashboard, wherever Quoin has an equivalent.
extension ClientAPIBackend {
  func writeEtcdMetrics(to page: inout MetricsPage) {
    guard let loop = replica else { return }
    writeServer(loop.replica, to: &page)
    loop.logTimes.write(
      "etcd_disk_wal_fsync_duration_seconds", "Latency of syncing log entries to disk.", to: &page)
    page.counter(
      "etcd_network_peer_received_bytes_total", "Bytes received from all peers.",
      loop.links.receivedBytes)
    page.counter(
      "etcd_network_peer_sent_bytes_total", "Bytes sent to all peers.", loop.links.sentBytes)
  }

  private func writeServer(_ replica: Replica, to page: inout MetricsPage) {
    let status = replica.localStatus
    page.begin("etcd_server_id", "Always 1, labelled with the node's ID in hex.", type: "gauge")
    page.sample("etcd_server_id", labels: "server_id=\"\(String(status.id.number, radix: 16))\"", 1)
    page.begin(
      "etcd_server_version", "Always 1, labelled with the emulated version.", type: "gauge")
    page.sample(
      "etcd_server_version", labels: "server_version=\"\(EtcdServer.emulatedVersion)\"", 1)
    page.gauge("etcd_server_has_leader", "1 when a leader is known.", port.leader == nil ? 0 : 1)
    page.gauge("etcd_server_is_leader", "1 on the leader.", status.role == .leader ? 1 : 0)
    page.gauge("etcd_server_is_learner", "1 on a learner.", status.role == .learner ? 1 : 0)
    page.counter(
      "etcd_server_leader_changes_seen_total", "Leader changes seen.", replica.leaderChanges)
    page.gauge(
      "etcd_server_proposals_committed_total", "Last committed log index.",
      Double(status.commitIndex.number))
    page.gauge(
      "etcd_server_proposals_applied_total", "Last applied log index.",
      Double(status.appliedIndex.number))
    page.gauge(
      "etcd_server_proposals_pending", "Log entries that are not applied yet.",
      Double(max(0, status.lastIndex.distance(from: status.appliedIndex))))
    page.counter(
      "etcd_server_proposals_failed_total", "Writes that timed out or could not be proposed.",
      replica.failedWrites)
    page.gauge("etcd_debugging_mvcc_keys_total", "Live keys.", Double(status.keys))
    page.gauge(
      "etcd_debugging_mvcc_current_revision", "Current revision.", Double(status.revision.number))
    page.gauge(
      "etcd_debugging_mvcc_compact_revision", "Last compacted revision.",
      Double(self.replica?.view.compacted.number ?? 0))
    page.gauge(
      "etcd_debugging_mvcc_watcher_total", "Open watches and long polls.",
      Double(replica.watchCount))
  }
}
