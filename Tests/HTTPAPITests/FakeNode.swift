import BinaryCodec
import ClientProtocol
import ClientServices
import HTTPAPI
import RaftTypes

/// A node that queues calls until the test replies to them.
final class FakeNode: ClientCallPort, HTTPNodeDelegate {
  let leader: NodeID? = NodeID(1)
  struct PendingCall {
    let call: ClientCall
    let receiver: any ClientReplyReceiver
    let tag: UInt64
  }

  struct PendingSnapshotRead {
    let request: SnapshotReadRequest
    let receiver: any SnapshotChunkReceiver
  }

  /// A subscription whose updates are emitted by the test.
  final class FakeSubscription: Subscription {
    let call: ClientCall
    private let subscriber: any SubscriptionConsumer
    /// The number of updates that the subscriber has requested but not yet received.
    private(set) var demand = 0
    private(set) var isCancelled = false

    init(_ call: ClientCall, _ subscriber: any SubscriptionConsumer) {
      (self.call, self.subscriber) = (call, subscriber)
    }

    func next() { demand += 1 }
    func cancel() { isCancelled = true }

    func emit(_ update: WatchUpdate) {
      precondition(demand > 0 && !isCancelled, "nobody listens")
      demand -= 1
      subscriber.receive(update)
    }
  }

  var pendingCalls: [PendingCall] = []
  private(set) var subscriptions: [FakeSubscription] = []
  var pendingSnapshotReads: [PendingSnapshotRead] = []
  /// The contents of the only snapshot file, or nil if there is no snapshot.
  var snapshot: [UInt8]?
  /// When set, every call gets this response immediately.
  var response: ClientReply.Body?
  var isAlive = true
  var cluster: ClusterID? = ClusterID(0xbeef, epoch: 1)
  var checks: [NodeHealth.Check] = []

  var isReplayingLog = false
  private(set) var unitlessDurationClients: [String] = []

  func recordUnitlessDuration(from sender: String) { unitlessDurationClients.append(sender) }

  var vipReport = VIPReport()
  private(set) var announcements = 0

  /// If non-nil, health queries are queued here instead of completing immediately.
  var healthQueries: [Completion<NodeHealth>]?

  func fetchHealth(_ completion: @escaping Completion<NodeHealth>) {
    if healthQueries == nil {
      completion(.success(condition))
    } else {
      healthQueries?.append(completion)
    }
  }

  func fetchVIPReport(_ completion: @escaping Completion<VIPReport>) {
    completion(.success(vipReport))
  }

  func announceAddress(_ completion: @escaping Completion<VIPReport>) {
    announcements += 1
    fetchVIPReport(completion)
  }

  func fetchEpochs(_ completion: @escaping Completion<RecoveryEpochReport?>) {
    completion(.success(epochReport))
  }

  var epochReport: RecoveryEpochReport?
  private(set) var dismissed: [ClusterID] = []

  func dismiss(_ epoch: ClusterID, _ completion: @escaping (ClientError?) -> Void) {
    dismissed.append(epoch)
    completion(nil)
  }

  var header: ReplyHeader {
    ReplyHeader(node: NodeID(3), term: Term(7), index: LogIndex(41), revision: Revision(40))
  }

  var condition: NodeHealth {
    NodeHealth(
      isAlive: isAlive, disk: DiskIncarnation(0x1f2e), cluster: cluster,
      status: .example(3, role: .follower),
      leader: LeaderHint(id: NodeID(1), client: "127.0.0.1:7381"), checks: checks)
  }

  func submit(_ call: ClientCall, from receiver: any ClientReplyReceiver, tag: UInt64) {
    pendingCalls.append(PendingCall(call: call, receiver: receiver, tag: tag))
    if let response { reply(response) }
  }

  func subscribe(_ call: ClientCall, for subscriber: any SubscriptionConsumer) -> any Subscription {
    subscriptions.append(FakeSubscription(call, subscriber))
    return subscriptions[subscriptions.count - 1]
  }

  func read(_ request: SnapshotReadRequest, for receiver: any SnapshotChunkReceiver) {
    pendingSnapshotReads.append(PendingSnapshotRead(request: request, receiver: receiver))
  }

  static let snapshotPosition = LogPosition(term: Term(6), index: LogIndex(30))

  /// Completes the oldest pending snapshot read.
  func readSnapshot() {
    let pending = pendingSnapshotReads.removeFirst()
    let position = pending.request.position ?? Self.snapshotPosition
    guard let snapshot, position == Self.snapshotPosition else {
      return pending.receiver.receive(nil)
    }
    let bytes = snapshot.dropFirst(Int(pending.request.offset)).prefix(pending.request.count)
    pending.receiver.receive(
      SnapshotFileChunk(position: position, size: UInt64(snapshot.count), bytes: bytes))
  }

  func fetchMetrics(_ completion: @escaping Completion<NodeMetrics>) {
    var page = MetricsPage()
    page.gauge("quoin_raft_term", "The current term.", 7)
    completion(.success(NodeMetrics(page)))
  }

  /// Replies to the pending call at `index`, by default the oldest.
  func reply(_ body: ClientReply.Body, to index: Int = 0) {
    let pending = pendingCalls.remove(at: index)
    pending.receiver.deliver(ClientReply(header: header, body: body), tag: pending.tag)
  }

  /// The command of the oldest pending call, or nil if that call is not a write.
  var command: Command? {
    guard case .write(let bytes)? = pendingCalls.first?.call.request else { return nil }
    return try? Command(decoding: bytes)
  }

  var query: RangeQuery? {
    guard case .read(let query, _)? = pendingCalls.first?.call.request else { return nil }
    return query
  }
}

extension ClientReply.Body {
  static func put(_ revision: UInt64, previous: KeyValue? = nil) -> Self {
    .written(
      CommandResult(revision: Revision(revision), outcome: .put(previous: previous)))
  }

  static func found(_ items: [KeyValue], count: UInt64? = nil, more: Bool = false) -> Self {
    .range(
      RangeResult(
        items: items, count: count ?? UInt64(items.count), more: more,
        readRevision: Revision(40)))
  }

  static func failed(
    _ code: ClientError.Code, outcome: ClientError.Outcome = .notApplied, retryable: Bool = true,
    leader: LeaderHint? = nil
  ) -> Self {
    .failed(
      ClientError(code, "because", outcome: outcome, retryable: retryable, leader: leader))
  }
}

extension KeyValue {
  static func example(_ key: String, _ value: Bytes = Bytes("v".utf8)) -> KeyValue {
    KeyValue(
      key: Bytes(key.utf8), value: value, createRevision: Revision(5), modRevision: Revision(9),
      version: 2, lease: nil)
  }
}

extension NodeStatus {
  static func example(_ id: UInt64, role: Role) -> NodeStatus {
    NodeStatus(
      id: NodeID(id), pid: 1000 + UInt32(id), clientAddress: "127.0.0.1:738\(id)",
      peerAddress: "127.0.0.1:739\(id)", role: role, term: Term(7), lastIndex: LogIndex(45),
      commitIndex: LogIndex(44), appliedIndex: LogIndex(41), snapshotIndex: LogIndex(20),
      stateHash: 0xabc, revision: Revision(40), keys: 12, diskBytes: 64 << 20, reachable: true)
  }
}
