package import ClientProtocol
package import RaftTypes

/// The node operations that the HTTP API needs in addition to `ClientRequestDispatcher`. Called on
/// the server's event loop. Every result is `Sendable`, so a server on a different thread from the
/// replica can be given copies.
package protocol HTTPNodeDelegate: AnyObject {
  /// The node's latest term, applied index and revision.
  var header: ReplyHeader { get }

  /// The node's local view of its health, obtained without contacting peers.
  var condition: NodeHealth { get }
  /// The Base64-encoded state that the initial members exchange while bootstrapping a new cluster.
  /// Nil once the cluster exists.
  var foundingState: String? { get }
  /// Returns whether this node holds the named service address, or the cluster's virtual IP if
  /// `name` is "vip". Returns nil for an unknown name.
  func holds(_ name: String) -> Bool?
  /// Reads the next chunk of a snapshot file off the event loop. `receiver` is called exactly once,
  /// on the event loop, possibly before this method returns.
  func read(_ request: SnapshotReadRequest, for receiver: any SnapshotChunkReceiver)
  /// This node's virtual IP status.
  var vipReport: VIPReport { get }
  /// The history of which nodes claimed the virtual IP, according to the log entries that this node
  /// has applied.
  var vipClaimHistory: VIPClaimHistory { get }
  /// Announces the virtual IP on the local network again, if this node holds it.
  func announceAddress()
  /// This node's recovery epoch (the cluster's generation, which changes with each disaster
  /// recovery) and any other epochs that it has detected. Nil if the node belongs to no cluster.
  var epochReport: RecoveryEpochReport? { get }
  /// Makes this node permanently ignore the given recovery epoch, which is another generation of
  /// this cluster resulting from a disaster recovery. `completion` receives nil once the decision
  /// is on disk, or an error on failure.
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
  package var epochReport: RecoveryEpochReport? { nil }
  /// The default implementation, which always fails with the error that the node belongs to no
  /// cluster.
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
  /// The ID of the node's disk. A cluster records this ID when it adds the node as a member.
  package let disk: DiskIncarnation
  /// Nil if the data directory is empty.
  package let cluster: ClusterID?
  package let status: NodeStatus
  /// The oldest revision that has not been compacted.
  package let oldestRevision: Revision
  package let leader: LeaderHint?
  /// The number of committed log entries that this node has not applied yet.
  package let lag: Int
  /// The node is ready when all of these checks pass.
  package let checks: [Check]
  /// Whether the node is still replaying its log after a restart. Meanwhile even stale reads wait,
  /// and the `caught_up` readiness check fails.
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
