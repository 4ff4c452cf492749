import BinaryCodec
import ClientProtocol
import ClientServices
import EtcdAPI
import KeyValueStore
import LoopEnvironment
import NIOCore
import RaftTypes

/// A single-node backend: a real store that applies every command immediately.
final class SingleNodePort: ClientCallPort, EtcdNodeDelegate {
  private(set) var store = Store()
  private var watches: [StoreWatch] = []
  var leader: NodeID? = NodeID(1)

  /// Runs before each request, so that a test can simulate concurrent clients.
  var beforeRequest: (ClientRequest) -> Void = { _ in }

  /// If set, supplies all replies.
  var scriptedReply: ((ClientRequest) -> ClientReply.Body)?

  init(level: FeatureLevel = .newest) {
    _ = store.apply(
      Entry(
        position: LogPosition(term: Term(1), index: LogIndex(1)), logTime: .zero,
        payload: .level(level)))
  }

  let cluster: ClusterID? = ClusterID(7, epoch: 1)
  var oldestRevision: Revision { store.oldestRevision }
  /// If set, fetches fail with this error.
  var fetchError: ClientError?
  /// If non-nil, the completions of fetches are queued here instead of running inline.
  var fetches: [() -> Void]?
  /// Runs before the API takes a store view, so that a test can simulate concurrent clients.
  var beforeView: () -> Void = {}
  /// If non-nil, offloaded work is queued here instead of running inline.
  var offloaded: [() -> Void]?
  var conditions: [NodeCondition] = []
  var snapshotChunks: [[UInt8]] = []
  private(set) var snapshotsSent = 0

  private func complete<Value>(_ completion: @escaping Completion<Value>, with value: Value) {
    let result: Result<Value, ClientError> = fetchError.map { .failure($0) } ?? .success(value)
    if fetches == nil { completion(result) } else { fetches?.append { completion(result) } }
  }

  func fetchSummary(_ completion: @escaping Completion<EtcdNodeSummary>) {
    let summary = EtcdNodeSummary(oldestRevision: oldestRevision, isEncrypted: false)
    complete(completion, with: summary)
  }

  func fetchStatus(_ completion: @escaping Completion<EtcdNodeStatus>) {
    complete(completion, with: (ownStatus, (300, 4000)))
  }

  func fetchView(_ completion: @escaping Completion<AccessControlledView>) {
    beforeView()
    complete(completion, with: AccessControlledView(store.view()))
  }

  func offload<Value: Sendable>(
    _ work: @escaping @Sendable () -> Value, _ completion: @escaping (Value) -> Void
  ) {
    if offloaded == nil { completion(work()) } else { offloaded?.append { completion(work()) } }
  }

  private struct FakeSnapshotContent: SnapshotByteSource {
    let estimatedSize = 0
    var rest: ArraySlice<[UInt8]>

    mutating func next() -> [UInt8]? { rest.popFirst() }
  }

  func fetchSnapshot(_ completion: @escaping Completion<EtcdSnapshot?>) {
    let content = FakeSnapshotContent(rest: snapshotChunks[...])
    complete(completion, with: (content, AccessControlledView(store.view())))
  }

  func didSendSnapshot() { snapshotsSent += 1 }

  var header: ReplyHeader {
    ReplyHeader(
      node: NodeID(1), term: Term(2), index: store.appliedIndex, revision: store.revision)
  }

  var ownStatus: NodeStatus {
    var status = NodeStatus(
      id: NodeID(1), pid: 1, clientAddress: "127.0.0.1:1", peerAddress: "127.0.0.1:2",
      role: .leader, term: Term(2), lastIndex: store.appliedIndex, commitIndex: store.appliedIndex,
      appliedIndex: store.appliedIndex, snapshotIndex: .zero, stateHash: store.stateHash,
      revision: store.revision, keys: 0, diskBytes: 0, reachable: true)
    status.conditions = conditions
    return status
  }

  func submit(_ call: ClientCall, from receiver: any ClientReplyReceiver, tag: UInt64) {
    beforeRequest(call.request)
    let body = scriptedReply?(call.request) ?? perform(call.request, as: call.caller)
    receiver.deliver(ClientReply(header: header, body: body), tag: tag)
    for watch in watches { watch.poll() }
  }

  /// Applies a write directly, as if from another client.
  func apply(_ operation: Command.Operation) {
    _ = perform(
      .write(Command(operation).encoded()[...]), as: store.requiresAuthentication ? .cluster : nil)
  }

  private func perform(_ request: ClientRequest, as caller: Caller?) -> ClientReply.Body {
    do throws(StoreRejection) {
      switch request {
      case .write(let command):
        let bytes = caller.map { Command.signed(command, by: $0) } ?? command
        return .written(store.apply(bytes, at: store.appliedIndex.next, time: store.appliedTime))
      case .read(let query, _): return .range(try store.read(query))
      case .examine(.lease(let id, let key), _):
        guard let found = store.lease(id, keysAfter: key) else { throw .leaseNotFound(id) }
        return .found(found)
      case .examine(.leases(let after), _):
        let page = store.leases(after: after)
        return .found(.leases(page.leases, more: page.more))
      case .examine, .transferLeadership, .takeSnapshot, .clusterStatus, .changeMembership,
        .membership, .raiseLevel, .watch, .awaitChange, .services:
        return .failed(
          ClientError(.badRequest, "not served here", outcome: .notApplied, retryable: false))
      }
    } catch {
      return .failed(ClientError(error))
    }
  }

  func subscribe(_ call: ClientCall, for subscriber: any SubscriptionConsumer) -> any Subscription {
    let watch = StoreWatch(call.request, self, subscriber)
    watches.append(watch)
    return watch
  }

  func remove(_ watch: StoreWatch) { watches.removeAll { $0 === watch } }
}

extension EtcdServer {
  convenience init(on loop: any EventLoop, port: SingleNodePort, settings: EtcdSettings = .init()) {
    let services = ClientRequestDispatcher(
      port: port, environment: EventLoopTimeAndRandomSource(loop))
    self.init(on: loop, port: port, services: services, settings: settings)
  }
}
