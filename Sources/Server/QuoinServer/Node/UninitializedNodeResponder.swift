import ClientProtocol
import EtcdAPI
import Glibc
import HTTPAPI
import KeyValueStore
import RaftTypes

/// Serves status, and rejects all other requests, for a node that has not joined a cluster.
final class UninitializedNodeResponder: ClientCallPort, NodeStateSource {
  static let remedy =
    "This node is waiting to join a cluster, and never creates one itself. To create one, use "
    + "`kvctl setup` or `kvctl cluster init`; to add this node, `kvctl member add`. A member "
    + "that lost its disk is resynchronized automatically while the others have a quorum; "
    + "without one, see `kvctl recover plan`. Do not restore an old copy of the directory: "
    + "that can lose acknowledged writes."

  private let configuration: NodeConfiguration
  private let disk: DiskIncarnation
  let leader: NodeID? = nil
  var foundingState: String?
  weak var workers: IOWorkerPool?
  var queries: NodeQueries?

  init(_ configuration: NodeConfiguration, _ disk: DiskIncarnation) {
    self.configuration = configuration
    self.disk = disk
  }

  var remedy: String {
    if foundingState == nil, let obstacle = configuration.foundingObstacle {
      return "This node waits for its data, or for a leader to admit it: \(obstacle)."
    }
    return configuration.replicas == nil
      ? Self.remedy
      : "This replica has no data yet. It needs all initial members to bootstrap a cluster, or "
        + "a quorum of an existing one; its log says what it is waiting for."
  }

  func submit(_ call: ClientCall, from receiver: any ClientReplyReceiver, tag: UInt64) {
    let error = ClientError(.starting, remedy, outcome: .notApplied, retryable: true)
    receiver.deliver(ClientReply(header: header, body: .failed(error)), tag: tag)
  }

  var header: ReplyHeader {
    ReplyHeader(node: configuration.id, term: .zero, index: .zero, revision: Revision(0))
  }

  var condition: NodeHealth {
    let status = NodeStatus(
      id: configuration.id, pid: UInt32(getpid()),
      clientAddress: configuration.advertised.clientAddress,
      peerAddress: configuration.advertised.peerAddress, role: .unknown, term: .zero,
      lastIndex: .zero, commitIndex: .zero, appliedIndex: .zero, snapshotIndex: .zero,
      stateHash: 0, revision: Revision(0), keys: 0, diskBytes: 0, reachable: true,
      memberStatus: .nonMember)
    var health = NodeHealth(
      isAlive: true, disk: disk, cluster: nil, status: status, leader: nil,
      checks: [.init(name: "member", isPassed: false, detail: remedy)])
    health.foundingState = foundingState
    return health
  }

  // A node outside a cluster has no store, addresses or recovery epoch.
  var isAvailable: Bool { true }
  var memoryLimit: UInt64 { 0 }
  var servedAddresses: ServedAddresses? { nil }
  var vipReport: VIPReport { VIPReport() }
  var vipClaimHistory: VIPClaimHistory { VIPClaimHistory() }
  var localAddresses: ServiceAddressOverview { ServiceAddressOverview(lines: [], candidates: []) }
  func checkHost(_ completion: @escaping ([HostCheck]) -> Void) { completion([]) }
  func fetchClusterStatus(_ completion: @escaping (ClusterStatus?) -> Void) { completion(nil) }
  var epochReport: RecoveryEpochReport? { nil }
  var view: AccessControlledView { AccessControlledView(Store().view()) }
  var snapshot: EtcdSnapshot? { nil }
  var metrics: NodeMetricsSample.ReplicaSample? { nil }
  var summary: EtcdNodeSummary {
    EtcdNodeSummary(oldestRevision: Revision(1), isEncrypted: false)
  }

  func announceAddress() {}
  func didSendSnapshot() {}
  func recordUnitlessDuration(from sender: String) {}

  func dismissEpoch(_ epoch: ClusterID, _ completion: @escaping (ClientError?) -> Void) {
    completion(.noCluster)
  }

  func readSnapshot(
    _ request: SnapshotReadRequest, _ completion: @escaping (SnapshotFileChunk?) -> Void
  ) { completion(nil) }
}
