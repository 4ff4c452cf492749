package import ClientProtocol
package import RaftTypes

/// The node operations that the HTTP API needs in addition to `Services`. Called on the server's
/// event loop. Every result is `Sendable`, so a server on a different thread from the replica can
/// be given copies.
package protocol HTTPNodeDelegate: AnyObject {
  /// The node's latest term, applied index and revision.
  var header: ReplyHeader { get }

  /// The node's local view of its health, obtained without contacting peers.
  var condition: NodeHealth { get }
  /// The Base64 bootstrap state that a founding node shares with the other founders until the
  /// cluster exists.
  var foundingState: String? { get }
  /// Whether this node holds that service address, or for `vip` the cluster's virtual IP; nil if
  /// the name is neither.
  func holds(_ name: String) -> Bool?
  /// Reads the next chunk of a snapshot file off the event loop. `receiver` is called exactly once,
  /// on the event loop, possibly before this method returns.
  func read(_ request: SnapshotReadRequest, for receiver: any SnapshotChunkReceiver)
  /// This node's virtual IP status.
  var vipReport: VIPReport { get }
  /// The virtual IP claims in the entries that this node has applied.
  var vipClaimHistory: VIPClaimHistory { get }
  /// Announces the virtual IP on the local network again, if this node holds it.
  func announceAddress()
  /// Nil while the node belongs to no cluster.
  var epochReport: EpochReport? { get }
  /// Dismisses another recovery epoch. `completion` gets nil once that is durable.
  func dismiss(_ epoch: ClusterID, _ completion: @escaping (ClientError?) -> Void)
  /// Appends the node's own metrics.
  func writeMetrics(to page: inout MetricsPage)
}

extension HTTPNodeDelegate {
  package var foundingState: String? { nil }
  package func holds(_ name: String) -> Bool? { nil }
  package var vipReport: VIPReport { VIPReport() }
  package var vipClaimHistory: VIPClaimHistory { VIPClaimHistory() }
  package func announceAddress() {}
  package var epochReport: EpochReport? { nil }
  /// A node without a cluster has no epoch to compare with.
  package func dismiss(_ epoch: ClusterID, _ completion: @escaping (ClientError?) -> Void) {
    completion(.noCluster)
  }
}

/// A node's state as reported by the liveness and readiness probes.
package struct NodeHealth: Hashable, Sendable {
  /// One readiness check.
  package struct Check: Hashable, Sendable {
    /// A stable snake_case identifier, such as `log`, `leader` or `caught_up`.
    package let name: String
    package let isPassed: Bool
    /// A one-sentence explanation for operators. May be empty.
    package let detail: String

    package init(name: String, isPassed: Bool, detail: String = "") {
      self.name = name
      self.isPassed = isPassed
      self.detail = detail
    }
  }

  /// False if the supervisor should restart the node, as after a fatal log error.
  package let isAlive: Bool
  /// The identity of the node's disk, under which it is admitted to a cluster.
  package let disk: DiskIncarnation
  /// Nil if the data directory is empty.
  package let cluster: ClusterID?
  package let status: NodeStatus
  /// The oldest revision that has not been compacted.
  package let oldestRevision: Revision
  package let leader: LeaderHint?
  /// Entries that the cluster has committed and this node has not applied.
  package let lag: Int
  /// The node is ready when all of these checks pass.
  package let checks: [Check]
  /// Whether even stale reads have to wait; `caught_up` fails then.
  package let isReplayingLog: Bool

  /// - Parameter lag: If nil, it is computed from the commit and applied indexes in `status`.
  package init(
    isAlive: Bool, disk: DiskIncarnation, cluster: ClusterID?, status: NodeStatus,
    oldestRevision: Revision = Revision(1), leader: LeaderHint?, lag: Int? = nil,
    isReplayingLog: Bool = false, checks: [Check]
  ) {
    self.isReplayingLog = isReplayingLog
    self.lag = lag ?? status.commitIndex.distance(from: status.appliedIndex)
    self.isAlive = isAlive
    self.disk = disk
    self.cluster = cluster
    self.status = status
    self.oldestRevision = oldestRevision
    self.leader = leader
    self.checks = checks
  }

  package var isReady: Bool { isAlive && checks.allSatisfy(\.isPassed) }
}
