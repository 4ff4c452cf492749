package import BinaryCodec
package import ClientProtocol
package import ClientServices
package import RaftTypes

/// The node operations that the HTTP API needs in addition to `ClientRequestDispatcher`. All calls
/// and completions run on the server's event loop.
///
/// Each `fetch` method completes once, possibly before it returns, with state that was read after
/// the call and without contacting peers. It fails if the node does not respond in time.
package protocol HTTPNodeDelegate: AnyObject {
  /// The node's term, applied index and revision, at least as new as the last reply or fetch.
  var header: ReplyHeader { get }
  /// Nil if the node does not belong to a cluster.
  var cluster: ClusterID? { get }

  func fetchHealth(_ completion: @escaping Completion<NodeHealth>)
  /// Reports whether this node holds the named service address, or the cluster's virtual IP if
  /// `name` is "vip". The result is nil for any other name.
  func fetchIsHolder(of name: String, _ completion: @escaping Completion<Bool?>)
  func fetchVIPReport(_ completion: @escaping Completion<VIPReport>)
  /// Reports which nodes claimed the virtual IP, according to the applied log entries.
  func fetchVIPHistory(_ completion: @escaping Completion<VIPClaimHistory>)
  /// Reports the service addresses according to the applied log entries.
  func fetchLocalAddresses(_ completion: @escaping Completion<ServiceAddressOverview>)
  /// Tests this node's disk, its paths to the other members and its host's limits.
  func checkHost(_ completion: @escaping Completion<[HostCheck]>)
  /// Reports this node's recovery epoch and any others that it has detected. The result is nil if
  /// the node belongs to no cluster.
  func fetchEpochs(_ completion: @escaping Completion<RecoveryEpochReport?>)
  func fetchMetrics(_ completion: @escaping Completion<NodeMetrics>)
  /// Reports the `limit` largest prefixes under `prefix`, which `caller` must be allowed to read.
  func fetchUsage(
    of prefix: Bytes, limit: Int, for caller: Caller?,
    _ completion: @escaping Completion<StorageUsage>)
  /// Reports the quotas on prefixes that `caller` may read.
  func fetchQuotas(for caller: Caller?, _ completion: @escaping Completion<[QuotaUsage]>)
  /// Reports those of `prefixes` that `caller` may read.
  func fetchReadable(
    among prefixes: [String], for caller: Caller?, _ completion: @escaping Completion<[String]>)
  /// Reads the next chunk of a snapshot file off the event loop. `receiver` is called exactly once,
  /// possibly before this method returns.
  func read(_ request: SnapshotReadRequest, for receiver: any SnapshotChunkReceiver)
  /// Announces the virtual IP on the local network again, if this node holds it.
  func announceAddress(_ completion: @escaping Completion<VIPReport>)
  /// Makes this node permanently ignore the given recovery epoch, which is another generation of
  /// this cluster resulting from a disaster recovery. `completion` receives nil once the decision
  /// is on disk, or an error on failure.
  func dismiss(_ epoch: ClusterID, _ completion: @escaping (ClientError?) -> Void)
  /// Notes that a client has sent a duration without a unit, which feature level 7 would reject.
  func recordUnitlessDuration(from sender: String)
}

// The defaults describe a node without addresses, recovery epochs or metrics of its own.
extension HTTPNodeDelegate {
  package func fetchIsHolder(of name: String, _ completion: @escaping Completion<Bool?>) {
    completion(.success(nil))
  }

  package func fetchVIPReport(_ completion: @escaping Completion<VIPReport>) {
    completion(.success(VIPReport()))
  }

  package func fetchVIPHistory(_ completion: @escaping Completion<VIPClaimHistory>) {
    completion(.success(VIPClaimHistory()))
  }

  package func fetchLocalAddresses(_ completion: @escaping Completion<ServiceAddressOverview>) {
    completion(.success(ServiceAddressOverview(lines: [], candidates: [])))
  }

  package func fetchReadable(
    among prefixes: [String], for caller: Caller?, _ completion: @escaping Completion<[String]>
  ) {
    completion(.success([]))
  }

  package func checkHost(_ completion: @escaping Completion<[HostCheck]>) {
    completion(.success([]))
  }

  package func fetchEpochs(_ completion: @escaping Completion<RecoveryEpochReport?>) {
    completion(.success(nil))
  }

  package func fetchMetrics(_ completion: @escaping Completion<NodeMetrics>) {
    completion(.success(NodeMetrics(MetricsPage())))
  }

  package func fetchUsage(
    of prefix: Bytes, limit: Int, for caller: Caller?,
    _ completion: @escaping Completion<StorageUsage>
  ) {
    completion(.success(StorageUsage(prefixes: [], total: .init(prefix), isApproximate: false)))
  }

  package func fetchQuotas(for caller: Caller?, _ completion: @escaping Completion<[QuotaUsage]>) {
    completion(.success([]))
  }

  package func announceAddress(_ completion: @escaping Completion<VIPReport>) {
    fetchVIPReport(completion)
  }

  package func dismiss(_ epoch: ClusterID, _ completion: @escaping (ClientError?) -> Void) {
    completion(.noCluster)
  }

  package func recordUnitlessDuration(from sender: String) {}
}

/// The contents of `/metrics`.
package struct NodeMetrics: Sendable {
  let text: [UInt8]
  let http: HTTPMetricsSnapshot?
  /// Nil except on the leader. Not part of `text`, because permissions decide how backends appear.
  let addresses: [ServiceAddressOverview.AddressStatus]?

  /// - Parameter http: The sum over the node's HTTP servers, or nil if there is only one.
  package init(
    _ page: MetricsPage, http: HTTPMetricsSnapshot? = nil,
    addresses: [ServiceAddressOverview.AddressStatus]? = nil
  ) {
    (text, self.http, self.addresses) = (page.bytes, http, addresses)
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
  /// The Base64-encoded state that the initial members exchange while bootstrapping a new cluster.
  /// Nil once the cluster exists.
  package var foundingState: String?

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
