package import ClientProtocol
package import RaftTypes

/// What the HTTP API needs from the node beside `Services`. It is called where the server runs, and
/// every result is `Sendable`: a server on another thread than the replica can be given copies.
package protocol RequestPort: AnyObject {
  /// See `CallPort`.
  var stamp: ReplyStamp { get }

  /// The node as it knows itself, without asking others.
  var condition: NodeCondition { get }
  /// What a founder tells the other founders, in base64, until it has a cluster.
  var foundingState: String? { get }
  /// Whether this node holds that service address, or for `vip` the cluster's virtual IP; nil if
  /// the name is neither.
  func holds(_ name: String) -> Bool?
  /// Reads the next bytes of a snapshot file, elsewhere than on the event loop. Exactly one `take`
  /// follows for it, at any later moment on the event loop or before this returns.
  func read(_ wish: SnapshotWish, for taker: any SnapshotTaker)
  /// How this node stands to the cluster's address.
  var addressReport: AddressReport { get }
  /// Who claimed the cluster's address, by the entries that this node has applied.
  var addressLedger: AddressLedger { get }
  /// Announces the address again on its segment, if this node holds it.
  func announceAddress()
  /// Nil while the node belongs to no cluster.
  var epochReport: EpochReport? { get }
  /// Dismisses another recovery epoch. `completion` gets nil once that is durable.
  func dismiss(_ epoch: ClusterID, _ completion: @escaping (ClientError?) -> Void)
  /// Appends the node's own metrics.
  func writeMetrics(to page: inout MetricsPage)
}

extension RequestPort {
  /// It is no founder, or has a cluster.
  package var foundingState: String? { nil }
  /// It holds nothing.
  package func holds(_ name: String) -> Bool? { nil }
  /// Of a node without one.
  package var addressReport: AddressReport { AddressReport() }
  /// Nobody ever claimed it.
  package var addressLedger: AddressLedger { AddressLedger() }
  /// There is nothing to announce.
  package func announceAddress() {}
  package var epochReport: EpochReport? { nil }
  /// A node without a cluster has no epoch to compare with.
  package func dismiss(_ epoch: ClusterID, _ completion: @escaping (ClientError?) -> Void) {
    completion(.noCluster)
  }
}

/// What the probes report.
package struct NodeCondition: Hashable, Sendable {
  /// One thing a node must have to be ready.
  package struct Check: Hashable, Sendable {
    /// snake_case, fixed: `log`, `leader`, `caught_up`.
    package let name: String
    package let isPassed: Bool
    /// One sentence for people, empty when there is nothing to say.
    package let detail: String

    package init(name: String, isPassed: Bool, detail: String = "") {
      self.name = name
      self.isPassed = isPassed
      self.detail = detail
    }
  }

  /// Whether going on makes sense; false asks the supervisor for a restart (a poisoned log).
  package let isAlive: Bool
  /// The name of the node's disk; a cluster takes a node in under it.
  package let disk: DiskIncarnation
  /// Nil: the disk is empty.
  package let cluster: ClusterID?
  package let status: NodeStatus
  /// The oldest that can be read.
  package let oldestRevision: Revision
  package let leader: LeaderHint?
  /// Entries that the cluster has committed and this node has not applied.
  package let lag: Int
  /// Ready when all are passed.
  package let checks: [Check]
  /// Whether even stale reads have to wait; `caught_up` fails then.
  package let isRewound: Bool

  /// - Parameter lag: nil when the node knows no more than its status says.
  package init(
    isAlive: Bool, disk: DiskIncarnation, cluster: ClusterID?, status: NodeStatus,
    oldestRevision: Revision = Revision(1), leader: LeaderHint?, lag: Int? = nil,
    isRewound: Bool = false, checks: [Check]
  ) {
    self.isRewound = isRewound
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
