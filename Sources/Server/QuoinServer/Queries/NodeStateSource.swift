import ClientProtocol
import EtcdAPI
import HTTPAPI
import KeyValueStore
import NetworkTypes
import RaftTypes

/// The node state that the client protocols report. Confined to the replica thread; I/O threads
/// reach it through a `NodeProxy`.
protocol NodeStateSource: AnyObject {
  var workers: IOWorkerPool? { get set }
  /// Shared by all proxies, and created by the first one that needs it.
  var queries: NodeQueries? { get set }
  /// False once the node has stopped. Its state must not be read then.
  var isAvailable: Bool { get }
  var condition: NodeHealth { get }
  /// `memory.limit`, in bytes.
  var memoryLimit: UInt64 { get }
  /// The addresses of which this node is the healthy holder. Nil if it belongs to no cluster.
  var servedAddresses: ServedAddresses? { get }
  var vipReport: VIPReport { get }
  var vipClaimHistory: VIPClaimHistory { get }
  var localAddresses: ServiceAddressOverview { get }
  var epochReport: RecoveryEpochReport? { get }
  var summary: EtcdNodeSummary { get }
  var view: AccessControlledView { get }
  var snapshot: EtcdSnapshot? { get }
  /// Nil if the node belongs to no cluster.
  var metrics: NodeMetricsSample.ReplicaSample? { get }

  func checkHost(_ completion: @escaping ([HostCheck]) -> Void)
  /// Completes with nil if the node belongs to no cluster, or cannot collect the status.
  func fetchClusterStatus(_ completion: @escaping (ClusterStatus?) -> Void)
  func announceAddress()
  func dismissEpoch(_ epoch: ClusterID, _ completion: @escaping (ClientError?) -> Void)
  func readSnapshot(
    _ request: SnapshotReadRequest, _ completion: @escaping (SnapshotFileChunk?) -> Void)
  func didSendSnapshot()
  /// Records that a client sent a duration without a unit, which feature level 7 rejects.
  func recordUnitlessDuration(from sender: String)
}

typealias ServedAddresses = (hasVIP: Bool, services: [IPAddress])
