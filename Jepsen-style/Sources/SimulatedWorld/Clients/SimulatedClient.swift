internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import Faults
internal import RaftTypes

/// A client with at most one operation in flight. It looks for a responsive node and retries when
/// that is safe.
struct SimulatedClient {
  enum OperationKind: Hashable {
    case openSession
    case read(key: UInt64)
    case write(key: UInt64, value: UInt64)
    case compareAndSet(key: UInt64, old: UInt64?, new: UInt64)
    /// The first request of a list-append transaction. It reads all lists, and the second request
    /// appends only if the lists have not changed since.
    case readLists(read: UInt64, append: UInt64, value: UInt64)
    case append(read: [UInt64], to: UInt64, value: UInt64, from: UInt64)
    /// An arbitrary store operation. `value` identifies the value it writes, if any.
    case edit(Command.Operation, value: UInt64?)
    case rangeRead(RangeQuery)
    /// A prebuilt command that uses an idempotency key, a lock or a lease.
    case coordinate(Command, value: UInt64?)
    /// One step of a lock acquisition.
    case lock(ClientRequest)
  }

  struct PendingOperation {
    var task: OperationKind
    var call: ClientCall
    var attempts = 0
    /// Whether any attempt has an unknown outcome, so that the operation may have been applied or
    /// may be applied later.
    var isUncertain = false
    let startTime: Instant
    /// The highest log index acknowledged to any client when this operation began. A linearizable
    /// read must reflect at least this index.
    let acknowledged: LogIndex
  }

  let index: Int
  let usesSessions: Bool
  /// Whether the client connects to the virtual IP instead of to individual nodes.
  let usesAddress: Bool
  let usesLists: Bool
  let usesRanges: Bool
  /// Whether the client uses leases, locks and idempotent writes.
  let usesCoordination: Bool
  var coordination = ClientLeaseAndLockState()
  let usesLeaseReads: Bool
  /// The session TTL in milliseconds. Some clients use TTLs short enough to expire during clock
  /// jumps or outages.
  let timeToLive: UInt64
  var session: UInt64?
  var sequence: UInt64 = 0
  var operation: PendingOperation?
  /// Whether the most recently completed operation was acknowledged as successful.
  var lastOperationSucceeded = false
  /// Identifies the current attempt. Increases monotonically.
  var attempt: UInt64 = 0
  /// The target node's term and the time the attempt reached it. Nil if that node was not the
  /// leader.
  var arrivalAtLeader: (term: Term, at: Instant)?
  /// Whether the simulator uses this client to check that the cluster makes progress. Such a client
  /// contacts only the node in `leaderHint`.
  var isProbe = false
  /// The node that the current attempt was sent to.
  var target: Int?
  var leaderHint: Int?
  /// The last value seen for each key, used for compare-and-set.
  var seen: [UInt64: UInt64] = [:]
  /// The highest revision seen in a response.
  var seenRevision: UInt64 = 1

  init(_ index: Int, _ parameters: SwarmConfiguration, _ random: inout SeededRandom) {
    self.index = index
    usesSessions = random.chance(parameters.sessionsPerMille, in: 1000)
    usesAddress = random.chance(1, in: 4)
    usesLists = random.chance(1, in: 4)
    usesRanges = random.chance(1, in: 4)
    usesCoordination = random.chance(1, in: 3)
    usesLeaseReads = parameters.leaseReads != .none && index % 2 == 0
    timeToLive = [3_600_000, 3_600_000, 10_000, 1000].pick(&random)
  }

  /// Whether the pending request is safe to resend even if an earlier attempt was applied.
  var mayRetry: Bool {
    guard let operation else { return false }
    switch operation.task {
    case .read, .openSession, .readLists, .rangeRead, .edit(.session, _): return true
    case .write, .compareAndSet, .append, .edit: return session != nil
    case .coordinate(let command, _):
      if case .lease(.renew) = command.operation { return true }
      return command.key != nil
    case .lock: return false
    }
  }
}

extension SimulatedClient.OperationKind {
  static func key(_ number: UInt64) -> Bytes { Array("k\(number)".utf8)[...] }
  static func list(_ number: UInt64) -> Bytes { Array("l\(number)".utf8)[...] }

  /// Builds the request for this operation.
  func request(
    _ stamp: SessionSequence?, timeToLive: UInt64, _ consistency: Consistency
  ) -> ClientRequest {
    switch self {
    case .openSession:
      return .write(Command(.session(.open(timeToLive: timeToLive))).encoded()[...])
    case .edit(let operation, _):
      return .write(Command(operation, stamp: stamp).encoded()[...])
    case .rangeRead(let query): return .read(query, consistency)
    case .read(let key): return .read(RangeQuery(range: .key(Self.key(key))), consistency)
    case .readLists:
      return .read(RangeQuery(range: .prefix(Array("l".utf8)[...])), consistency)
    case .write(let key, let value):
      let put = Put(key: Self.key(key), value: SafetyOracle.value(value)[...])
      return .write(Command(.put(put), stamp: stamp).encoded()[...])
    case .compareAndSet(let key, let old, let new):
      let target: Comparison.Target =
        old.map { .value(SafetyOracle.value($0)[...]) } ?? .version(0)
      let put = Put(key: Self.key(key), value: SafetyOracle.value(new)[...])
      let transaction = Transaction(
        compare: [Comparison(range: .key(Self.key(key)), relation: .equal, target: target)],
        success: [.put(put)], failure: [])
      return .write(Command(.transaction(transaction), stamp: stamp).encoded()[...])
    case .coordinate(let command, _): return .write(command.encoded()[...])
    case .lock(let request): return request
    case .append: preconditionFailure("an append is made from what was read")
    }
  }

  /// The value that the operation writes, if any.
  var value: UInt64? {
    switch self {
    case .openSession, .read, .readLists, .rangeRead, .lock: nil
    case .write(_, let value), .compareAndSet(_, _, let value), .append(_, _, let value, _): value
    case .edit(_, let value), .coordinate(_, let value): value
    }
  }

  /// Whether the operation carries a session sequence number for exactly-once execution.
  var usesSessionSequence: Bool {
    switch self {
    case .openSession, .read, .readLists, .rangeRead, .edit(.session, _), .coordinate, .lock: false
    case .write, .compareAndSet, .append, .edit: true
    }
  }
}
