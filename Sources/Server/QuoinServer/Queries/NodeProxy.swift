import BinaryCodec
import ClientProtocol
import ClientServices
import EtcdAPI
import HTTPAPI
import KeyValueStore
import NIOCore
import NetworkTypes
import NodeRuntime
import RaftTypes

/// Gives an I/O thread access to the state that the replica thread owns. It has at most one query
/// of each kind in flight, however many clients wait. Confined to the link's event loop.
final class NodeProxy: HTTPNodeDelegate, EtcdNodeDelegate {
  /// A replica thread that is silent for this long has missed several election timeouts.
  private static let timeout = TimeAmount.seconds(3)
  /// The timeout for fetching a store view. It is as long as etcd's request timeout, because the
  /// response to a write that is already applied may depend on the view.
  private static let viewTimeout = TimeAmount.seconds(7)
  private static let waitingScans = 4

  let cluster: ClusterID?
  private let link: ReplicaLink
  private let source: NIOLoopBound<any NodeStateSource>
  private let scans: KVStoreBackgroundThreads?

  /// For each user with a running usage scan, the scans queued behind it. A scan keeps a store view
  /// in memory, so each user runs one at a time.
  private var queuedScansByUser: [String?: [() -> Void]] = [:]

  private lazy var health = query { $0.health }
  private lazy var addresses = query { $0.addresses }
  private lazy var vipReport = query { $0.vipReport }
  private lazy var vipHistory = query { $0.vipHistory }
  private lazy var localAddresses = query { $0.localAddresses }
  private lazy var hostChecks = viewQuery { $0.hostChecks }
  private lazy var announcement = query { $0.announcement }
  private lazy var epochs = query { $0.epochs }
  private lazy var summary = query { $0.summary }
  private lazy var snapshot = viewQuery { $0.snapshot }
  private lazy var view = viewQuery { $0.view }
  private lazy var metrics: QueryCoalescer<NodeMetrics> = {
    let fetch = remoteFetch { $0.metrics }
    return QueryCoalescer(on: link.loop, timeout: Self.timeout) { completion in
      fetch { result in completion(result.map { $0.render() }) }
    }
  }()

  /// - Parameter scans: Nil for a node without a store, which has no large responses to build.
  init(
    link: ReplicaLink, source: NIOLoopBound<any NodeStateSource>, cluster: ClusterID?,
    scans: KVStoreBackgroundThreads?
  ) {
    self.link = link
    self.source = source
    self.cluster = cluster
    self.scans = scans
  }

  var header: ReplyHeader { link.header }
  var leader: NodeID? { link.leader }

  // MARK: HTTP API

  func fetchHealth(_ completion: @escaping Completion<NodeHealth>) {
    health.request { result in completion(result.map { $0.condition }) }
  }

  func recordUnitlessDuration(from sender: String) {
    link.execute { [source] in source.value.recordUnitlessDuration(from: sender) }
  }

  func fetchIsHolder(of name: String, _ completion: @escaping Completion<Bool?>) {
    let address = IPAddress(name)
    guard address != nil || name == "vip" else { return completion(.success(nil)) }
    // An address that is not configured is reported like one that this node does not hold, so that
    // anonymous callers cannot discover which addresses are configured.
    func isHolder(_ served: ServedAddresses) -> Bool {
      address.map { served.services.contains($0) } ?? served.hasVIP
    }
    addresses.request { result in completion(result.map { $0.map(isHolder) }) }
  }

  func fetchVIPReport(_ completion: @escaping Completion<VIPReport>) {
    vipReport.request(completion)
  }

  func fetchVIPHistory(_ completion: @escaping Completion<VIPClaimHistory>) {
    vipHistory.request(completion)
  }

  func fetchLocalAddresses(_ completion: @escaping Completion<ServiceAddressOverview>) {
    localAddresses.request(completion)
  }

  func checkHost(_ completion: @escaping Completion<[HostCheck]>) { hostChecks.request(completion) }

  func fetchEpochs(_ completion: @escaping Completion<RecoveryEpochReport?>) {
    epochs.request(completion)
  }

  func fetchMetrics(_ completion: @escaping Completion<NodeMetrics>) { metrics.request(completion) }

  func fetchUsage(
    of prefix: Bytes, limit: Int, for caller: Caller?,
    _ completion: @escaping Completion<StorageUsage>
  ) {
    let user = caller?.name
    let finish = { [self] (result: Result<StorageUsage, ClientError>) in
      completion(result)
      guard queuedScansByUser[user]?.isEmpty == false else {
        queuedScansByUser[user] = nil
        return
      }
      let next = queuedScansByUser[user]?.removeFirst()
      next?()
    }
    let scan = { [self] in
      fetch(finish) { view throws(StoreRejection) in
        UsageScan(try view.open(for: caller, reading: .ranges([.prefix(prefix)])), prefix: prefix)
          .run(limit: limit, on: self.offload) { finish(.success($0)) }
      }
    }
    guard let waiting = queuedScansByUser[user] else {
      queuedScansByUser[user] = []
      return scan()
    }
    guard waiting.count < Self.waitingScans else {
      let message = "too many usage reports are in progress; retry later"
      return completion(
        .failure(ClientError(.overloaded, message, outcome: .notApplied, retryable: true)))
    }
    queuedScansByUser[user]?.append(scan)
  }

  func fetchQuotas(for caller: Caller?, _ completion: @escaping Completion<[QuotaUsage]>) {
    guard cluster != nil else { return completion(.success([])) }
    fetch(completion) { view throws(StoreRejection) in
      completion(.success(try view.quotas(for: caller)))
    }
  }

  func fetchReadable(
    among prefixes: [String], for caller: Caller?, _ completion: @escaping Completion<[String]>
  ) {
    guard !prefixes.isEmpty else { return completion(.success([])) }
    fetch(completion) { view in
      let readable = prefixes.filter { prefix in
        (try? view.open(for: caller, reading: .ranges([.prefix(Bytes(prefix.utf8))]))) != nil
      }
      completion(.success(readable))
    }
  }

  /// Passes a view to `body`, and any error to `completion`.
  private func fetch<Value>(
    _ completion: @escaping Completion<Value>,
    _ body: @escaping (AccessControlledView) throws(StoreRejection) -> Void
  ) {
    view.request { result in
      switch result {
      case .failure(let error): completion(.failure(error))
      case .success(let view):
        do throws(StoreRejection) { try body(view) } catch {
          completion(.failure(ClientError(error)))
        }
      }
    }
  }

  func announceAddress(_ completion: @escaping Completion<VIPReport>) {
    announcement.request { result in
      // The announcement may still be made after a timeout.
      completion(
        result.mapError { ClientError($0.code, $0.message, outcome: .unknown, retryable: true) })
    }
  }

  func dismiss(_ epoch: ClusterID, _ completion: @escaping (ClientError?) -> Void) {
    link.perform({ [source] in source.value.dismissEpoch(epoch, $0) }, completion)
  }

  func read(_ request: SnapshotReadRequest, for receiver: any SnapshotChunkReceiver) {
    link.perform({ [source] in source.value.readSnapshot(request, $0) }, receiver.receive)
  }

  // MARK: etcd API

  func fetchSummary(_ completion: @escaping Completion<EtcdNodeSummary>) {
    summary.request(completion)
  }

  func fetchStatus(_ completion: @escaping Completion<EtcdNodeStatus>) {
    health.request { result in
      completion(result.map { ($0.condition.status, (MemoryUsage.used ?? 0, $0.memoryLimit)) })
    }
  }

  func fetchView(_ completion: @escaping Completion<AccessControlledView>) {
    view.request(completion)
  }

  func fetchSnapshot(_ completion: @escaping Completion<EtcdSnapshot?>) {
    snapshot.request(completion)
  }

  func didSendSnapshot() { link.execute { [source] in source.value.didSendSnapshot() } }

  func offload<Value: Sendable>(
    _ work: @escaping @Sendable () -> Value, _ completion: @escaping (Value) -> Void
  ) {
    guard let scans else { return completion(work()) }
    let finish = { [link] (value: Value) in
      completion(value)
      link.releaseAfterRoundTrip(work)
    }
    // Keep `finish` in a box that is emptied on the event loop, so that the objects it captures are
    // never released on the worker thread.
    let waiting = NIOLoopBoundBox<((Value) -> Void)?>(finish, eventLoop: link.loop)
    scans.run { [loop = link.loop] in
      let value = work()
      loop.execute { waiting.value.take()?(value) }
    }
  }

  // MARK: Queries

  private typealias QuerySelector<Value> = @Sendable (NodeQueries) -> QueryCoalescer<Value>

  private func query<Value: Sendable>(_ select: @escaping QuerySelector<Value>) -> QueryCoalescer<
    Value
  > {
    QueryCoalescer(on: link.loop, timeout: Self.timeout, fetch: remoteFetch(select))
  }

  private func viewQuery<Value: Sendable>(_ select: @escaping QuerySelector<Value>)
    -> QueryCoalescer<Value>
  {
    let fetch = remoteFetch(select)
    return QueryCoalescer(on: link.loop, timeout: Self.viewTimeout) { [link] completion in
      fetch { result in
        completion(result)
        link.releaseAfterRoundTrip(result)
      }
    }
  }

  private func remoteFetch<Value: Sendable>(_ select: @escaping QuerySelector<Value>)
    -> (@escaping Completion<Value>) -> Void
  {
    let work: @Sendable (@escaping Completion<Value>) -> Void = { [source] finish in
      let node = source.value
      let queries = node.queries ?? NodeQueries(node, on: source.eventLoop)
      node.queries = queries
      select(queries).request(finish)
    }
    return { [link] in link.perform(work, $0) }
  }
}

extension ReplicaLink {
  /// Keeps a value that may hold a store view until the replica thread has synchronized with this
  /// one. The store reuses memory once it holds the only reference, and that check alone does not
  /// order its writes after another thread's reads.
  fileprivate func releaseAfterRoundTrip(_ value: some Sendable) {
    perform({ finish in finish(()) }, { (_: Void) in withExtendedLifetime(value) {} })
  }
}
