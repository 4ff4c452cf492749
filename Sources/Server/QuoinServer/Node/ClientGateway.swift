import ClientProtocol
internal import ClientServices
import Determinism
import EtcdAPI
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

/// What the protocols show of a working node beside its keys: status, metrics and snapshot files.
final class ClientGateway: RequestPort {
  let port: ReplicaPort
  weak var replica: ReplicaLoop<PosixFileSystem, PeerHub>?
  /// How the node would hold the cluster's address.
  var address: (any NodeAddress)?
  /// Reads snapshot files for those who download them.
  var snapshots: SnapshotWorkers<PosixFileSystem>?
  /// Where the node's data is.
  var directory: String?
  /// When somebody last downloaded a snapshot to its end, in seconds since 1970.
  var backupTime: time_t = 0
  /// Nil: this node makes none.
  var backups: NodeBackups?
  var security: NodeSecurity?
  var reporter: StatusReporter?
  var epochs: EpochService?
  weak var services: Services?
  weak var etcd: EtcdServer?
  /// Prepares large responses.
  var scans: ScanWorker?
  /// `memory.limit`, in bytes.
  var memoryLimit: UInt64 = 0
  var version = ProcessFacts.version
  var processMetrics: (@Sendable (inout MetricsPage) -> Void)?

  init(_ port: ReplicaPort) { self.port = port }

  func read(_ wish: SnapshotWish, for taker: any SnapshotTaker) {
    guard let snapshots, let loop = replica?.eventLoop,
      let position = wish.position ?? replica?.replica.state.core.snapshot?.position
    else { return taker.take(nil) }
    let (waiting, this) = (
      NIOLoopBound(taker, eventLoop: loop), NIOLoopBound(self, eventLoop: loop)
    )
    snapshots.read(position, at: wish.offset, wish.count) { piece in
      loop.execute {
        if let piece, wish.offset + UInt64(piece.bytes.count) == piece.size {
          this.value.backupTime = time(nil)
        }
        waiting.value.take(
          piece.map { SnapshotPiece(position: position, size: $0.size, bytes: $0.bytes[...]) })
      }
    }
  }

  var stamp: ReplyStamp { port.stamp }

  var condition: NodeCondition {
    guard let replica = replica?.replica else {
      preconditionFailure("ClientGateway: asked before the node was built")
    }
    var status = replica.ownStatus
    status.lastTerm = replica.state.core.log.last.term
    let hasLeader = replica.state.core.leader != nil
    let lag = replica.lag
    let lack =
      if lag > 0 {
        "\(lag) committed entries are not applied yet"
      } else if hasLeader, !replica.hasAppliedInTerm {
        "this node has not yet applied a log entry from the current leader"
      } else if replica.isRewound {
        "this node has not yet confirmed that its state is as new as before it was started"
      } else {
        ""
      }
    return NodeCondition(
      isAlive: true, disk: replica.state.settings.incarnation,
      cluster: replica.state.settings.cluster,
      status: status, oldestRevision: replica.state.store.oldestRevision,
      leader: replica.leaderHint,
      lag: lag, isRewound: replica.isRewound,
      checks: [
        membership(of: replica),
        .init(
          name: "leader", isPassed: hasLeader,
          detail: hasLeader
            ? ""
            : reporter?.exclusion.map { "this node \($0)" }
              ?? "no leader is known; check that a majority of the voters is running"),
        .init(name: "caught_up", isPassed: lack.isEmpty, detail: lack),
        .init(
          name: "state", isPassed: replica.state.core.stateIsSound,
          detail: replica.state.core.stateIsSound
            ? ""
            : """
            this node's state is corrupt, and is being replaced by another node's snapshot
            """),
        .init(
          name: "disk", isPassed: !replica.isDiskFull && !replica.isDiskHung,
          detail: replica.isDiskFull
            ? "the disk is full: free up disk space"
            : replica.isDiskHung ? "the disk does not respond: check the storage device" : ""),
      ])
  }

  private func membership(of replica: Replica) -> NodeCondition.Check {
    guard let membership = replica.state.core.membership else {
      return .init(
        name: "member", isPassed: false,
        detail: "the data directory is new; waiting for data from the leader. " + WaitingPort.remedy
      )
    }
    let isMember = membership.members[replica.state.settings.id] != nil && !replica.state.isRemoved
    return .init(
      name: "member", isPassed: isMember,
      detail: isMember
        ? "" : "this node is not a member of the cluster: stop it, or add it with kvctl member add")
  }

  func holds(_ name: String) -> Bool? {
    guard name != "vip" else { return replica?.replica.holdsAddress }
    // Also for an address that is not defined, so that no anonymous caller can list them.
    return IPAddress(name).map { replica?.replica.heldServiceAddresses.contains($0) == true }
  }

  var addressReport: AddressReport {
    var report = address?.report ?? AddressReport()
    if let reason = replica?.replica.addressAbsence {
      report.remark = "is leader but cannot acquire the VIP: \(reason)"
    }
    return report
  }

  var addressLedger: AddressLedger { replica?.replica.state.store.addresses ?? AddressLedger() }

  func announceAddress() { address?.announce() }

  var epochReport: EpochReport? {
    guard let monitor = epochs?.monitor, let core = replica?.replica.state.core else { return nil }
    let members = core.membership?.members.values ?? []
    return EpochReport(
      cluster: monitor.record.cluster, node: core.id,
      members: members.map { EpochReport.MemberAddress(id: $0.id, client: $0.clientAddress) },
      epochs: monitor.epochs)
  }

  func dismiss(_ epoch: ClusterID, _ completion: @escaping (ClientError?) -> Void) {
    guard let epochs else { preconditionFailure("ClientGateway: used before the node was built") }
    epochs.dismiss(epoch, completion)
  }
}
