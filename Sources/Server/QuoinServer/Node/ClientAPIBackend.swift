import ClientProtocol
internal import ClientServices
import Determinism
import Glibc
import HTTPAPI
import KeyValueStore
import NIOCore
import NetworkTypes
import NodeRuntime
import PeerSockets
import PosixStorage
import RaftCore
import RaftTypes
import Replica
import WriteAheadLog

/// Provides a running node's status, metrics and snapshot files to the client protocols.
final class ClientAPIBackend: NodeStateSource {
  let port: ReplicaPort
  weak var replica: ReplicaLoop<PosixFileSystem, PeerConnectionManager>?
  var address: (any VIPDriver)?
  /// Reads snapshot files for downloads.
  var snapshots: SnapshotWorkers<PosixFileSystem>?
  /// The data directory.
  var directory: String?
  /// The Unix time of the last complete snapshot download.
  var backupTime: time_t = 0
  /// How often the process dropped log entries before the replica was created.
  var startupDiscards: UInt64 = 0
  /// Nil if backups are not configured.
  var backups: NodeBackupScheduler?
  var security: NodeTLSManager?
  var reporter: ProcessStatusReporter?
  var epochs: RecoveryEpochService?
  weak var services: ClientRequestDispatcher?
  weak var workers: IOWorkerPool?
  var queries: NodeQueries?
  private let checker = NodeHostChecker()
  /// `memory.limit`, in bytes.
  var memoryLimit: UInt64 = 0
  var version = ProcessMetadata.version
  /// Called on I/O threads.
  var processMetrics: (@Sendable (inout MetricsPage) -> Void)?

  init(_ port: ReplicaPort) { self.port = port }

  func readSnapshot(
    _ request: SnapshotReadRequest, _ completion: @escaping (SnapshotFileChunk?) -> Void
  ) {
    guard let snapshots, let loop = replica?.eventLoop,
      let position = request.position ?? replica?.replica.state.core.snapshot?.position
    else { return completion(nil) }
    let finish = { (chunk: SnapshotFileChunk?) in
      if let chunk, request.offset + UInt64(chunk.bytes.count) == chunk.size {
        self.didSendSnapshot()
      }
      completion(chunk)
    }
    let waiting = NIOLoopBoundBox(Optional(finish), eventLoop: loop)
    snapshots.read(position, at: request.offset, request.count) { chunk in
      loop.execute {
        waiting.value.take()?(
          chunk.map { SnapshotFileChunk(position: position, size: $0.size, bytes: $0.bytes[...]) })
      }
    }
  }

  func didSendSnapshot() { backupTime = time(nil) }

  func recordUnitlessDuration(from sender: String) {
    reporter?.recordUnitlessDuration(from: sender)
  }

  var isAvailable: Bool { replica != nil }

  var condition: NodeHealth {
    guard let replica = replica?.replica else {
      preconditionFailure("ClientAPIBackend: asked before the node was built")
    }
    var status = replica.ownStatus
    status.lastTerm = replica.state.core.log.last.term
    let hasLeader = replica.state.core.leader != nil
    let (lag, shortage) = (replica.lag, replica.diskShortage)
    let fullDisk =
      "the disk is full" + (shortage == .bytes ? ": free up disk space" : shortage.explanation)
    let lagReason =
      if lag > 0 {
        "\(lag) committed entries are not applied yet"
      } else if hasLeader, !replica.hasAppliedInTerm {
        "this node has not yet applied a log entry from the current leader"
      } else if replica.isReplayingLog {
        "this node has not yet confirmed that its state is as new as before it was started"
      } else if replica.state.awaitsUpgrade {
        "this node \(replica.state.store.level.upgradeDemand)"
      } else if !replica.state.isLive {
        "the data is at feature \(replica.state.store.level), until a leader has raised it"
      } else {
        ""
      }
    return NodeHealth(
      isAlive: true, disk: replica.state.settings.incarnation,
      cluster: replica.state.settings.cluster,
      status: status, oldestRevision: replica.state.store.reportedOldestRevision,
      leader: replica.leaderHint,
      lag: lag, isReplayingLog: replica.isReplayingLog,
      checks: [
        membership(of: replica),
        .init(
          name: "leader", isPassed: hasLeader,
          detail: hasLeader
            ? ""
            : reporter?.exclusion.map { "this node \($0.message)" }
              ?? status.condition(.logCorrupt).map { "this node \($0.message); \($0.code.remedy)" }
              ?? "no leader is known; see kvctl status"),
        .init(name: "caught_up", isPassed: lagReason.isEmpty, detail: lagReason),
        .init(
          name: "state", isPassed: replica.state.core.isStateValid,
          detail: replica.state.core.isStateValid
            ? ""
            : """
            this node's state is corrupt, and is being replaced by another node's snapshot
            """),
        .init(
          name: "disk", isPassed: !replica.isDiskFull && !replica.isDiskHung,
          detail: replica.isDiskFull
            ? fullDisk
            : !replica.isDiskHung
              ? ""
              : replica.hasLostFiles
                ? "files of the data directory are lost: see kvctl status"
                : "the disk does not respond: check the storage device"),
      ] + (replica.isLeaving ? [Self.stoppingCheck] : []))
  }

  private static var stoppingCheck: NodeHealth.Check {
    .init(name: "running", isPassed: false, detail: "this node is stopping: use another node")
  }

  private func membership(of replica: Replica) -> NodeHealth.Check {
    guard let membership = replica.state.core.membership else {
      return .init(
        name: "member", isPassed: false,
        detail: "the data directory is new; waiting for data from the leader. "
          + UninitializedNodeResponder.remedy
      )
    }
    let isMember = membership.members[replica.state.settings.id] != nil && !replica.state.isRemoved
    return .init(
      name: "member", isPassed: isMember,
      detail: isMember
        ? "" : "this node is not a member of the cluster: stop it, or add it with kvctl member add")
  }

  var servedAddresses: ServedAddresses? {
    (replica?.replica).map { ($0.isServingVIP, $0.servedServiceAddresses) }
  }

  var vipReport: VIPReport {
    var report = address?.report ?? VIPReport()
    if let reason = replica?.replica.vipFailureReason {
      report.remark = "is leader but cannot acquire the VIP: \(reason)"
    }
    return report
  }

  var vipClaimHistory: VIPClaimHistory {
    replica?.replica.state.store.addresses ?? VIPClaimHistory()
  }

  var localAddresses: ServiceAddressOverview {
    replica?.replica.localServiceOverview ?? ServiceAddressOverview(lines: [], candidates: [])
  }

  func checkHost(_ completion: @escaping ([HostCheck]) -> Void) {
    guard let replica, let directory else { return completion([]) }
    checker.run(replica.replica.state, directory: directory, on: replica.eventLoop, completion)
  }

  func fetchClusterStatus(_ completion: @escaping (ClusterStatus?) -> Void) {
    services?.fetchOwnStatus(completion) ?? completion(nil)
  }

  func announceAddress() { address?.announce() }

  var epochReport: RecoveryEpochReport? {
    guard let monitor = epochs?.monitor, let core = replica?.replica.state.core else { return nil }
    let members = core.membership?.members.values ?? []
    return RecoveryEpochReport(
      cluster: monitor.record.cluster, node: core.id,
      members: members.map {
        RecoveryEpochReport.MemberAddress(id: $0.id, client: $0.clientAddress)
      },
      epochs: monitor.epochs)
  }

  func dismissEpoch(_ epoch: ClusterID, _ completion: @escaping (ClientError?) -> Void) {
    guard let epochs else {
      preconditionFailure("ClientAPIBackend: used before the node was built")
    }
    epochs.dismiss(epoch, completion)
  }
}
