internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// What became of writes that clients gave a name, so that each is done once (`Idempotency-Key`).
///
/// A name is remembered for ten minutes at least, by a clock of its own: each entry moves it on by
/// as much as log time, but never by more than a second. So no leader with a wrong date makes all
/// names old at once. When there is no room new names are refused: to forget a young one would let
/// its late copy be done again.
struct OperationTable: StateTable {
  enum Answer: Sendable, Equatable {
    /// The encoded result.
    case whole([UInt8])
    /// It was too long; the write was done at this revision.
    case long(Revision)
    /// It was asked for after nobody knew of the write: it is not done any more.
    case never
  }

  struct Operation: Sendable {
    let fingerprint: UInt64
    /// By the table's clock, in milliseconds.
    let time: UInt64
    let answer: Answer
  }

  enum Verdict {
    case new
    case answered(CommandResult)
  }

  /// From this level on a name is in the table once. Before it, a command that settles its own
  /// idempotency key adds the name twice, which stops the expiry of all later names and makes
  /// snapshots inconsistent.
  static let uniqueNames = Level(4)

  private var operations = ChunkedMap<OperationName, Operation>()
  /// Oldest first.
  private var ages = ChunkedQueue<OperationName?>()
  private var quota = Quota(limit: Limits.operationBytes)
  private var clock: UInt64 = 0
  private var operationHash: UInt64 = 0

  var stateHash: UInt64 {
    var hash = StateHash(seed: 11)
    hash.combine(operationHash)
    hash.combine(clock)
    return hash.value
  }

  /// The record that `user` means by `name`. Below `Quota.perUser` all users share one namespace.
  /// What was recorded without authentication is visible to all, and everything is visible without
  /// it, so that a retry is recognized after authentication was switched on or off.
  private func find(_ name: Bytes, for user: String?, at level: Level) -> OperationName? {
    let anonymous = OperationName(name, owner: nil)
    if let user, level >= Quota.perUser {
      return [OperationName(name, owner: user), anonymous].first { operations[$0] != nil }
    }
    var found: OperationName?
    operations.visit(from: anonymous) { candidate, _ in
      if candidate.bytes == anonymous.bytes { found = candidate }
      return false
    }
    return found
  }

  /// Whether another user has taken the name, which cannot happen from `Quota.perUser` on.
  func isOwned(_ name: Bytes, butNotBy user: String?, at level: Level) -> Bool {
    guard let user, level < Quota.perUser, let owner = find(name, for: user, at: level)?.owner
    else { return false }
    return owner != user
  }

  mutating func judge(
    _ key: OperationKey, revision: Revision, for user: String?, at level: Level
  ) -> Verdict {
    func refused(_ refusal: StoreRefusal) -> Verdict {
      .answered(CommandResult(revision: revision, outcome: .refused(refusal)))
    }
    guard let name = find(key.name, for: user, at: level), let known = operations[name] else {
      return lackOfRoom(for: key.name, of: user, at: level).map(refused) ?? .new
    }
    if isOwned(key.name, butNotBy: user, at: level) { return refused(.forbidden(.ownership)) }
    if known.answer == .never { return refused(.settled) }
    guard known.fingerprint == key.fingerprint else { return refused(.keyReused) }
    switch known.answer {
    case .whole(let bytes):
      guard let result = try? CommandResult(decoding: bytes[...]) else {
        return refused(.answerForgotten(revision))
      }
      return .answered(result)
    case .long(let revision): return refused(.answerForgotten(revision))
    case .never: return refused(.settled)
    }
  }

  /// Why a new name is not taken; nil: it is.
  func lackOfRoom(for name: Bytes, of user: String?, at level: Level) -> StoreRefusal? {
    let fits = quota.admits(name.count + Limits.answerBytes, for: user, at: level)
    return fits ? nil : .tooManyOperations(wait: wait)
  }

  mutating func remember(_ result: CommandResult, for key: OperationKey, of user: String?) {
    let encoded = result.encoded()
    add(
      OperationName(key.name, owner: user),
      Operation(
        fingerprint: key.fingerprint, time: clock,
        answer: encoded.count <= Limits.answerBytes ? .whole(encoded) : .long(result.revision)))
  }

  /// What is known; `sentAgo` tells whether a write could have been forgotten.
  func fate(of name: Bytes, sentAgo: UInt64, for user: String?, at level: Level) -> OperationFate {
    guard let name = find(name, for: user, at: level), let known = operations[name] else {
      return sentAgo < Limits.operationTime ? .unknown : .forgotten
    }
    switch known.answer {
    case .never: return .notApplied
    case .long(let revision): return .applied(revision)
    case .whole(let bytes):
      guard let result = try? CommandResult(decoding: bytes[...]) else { return .forgotten }
      return result.outcome.isApplied ? .applied(result.revision) : .notApplied
    }
  }

  /// Decides what nobody knows: it was not done, and a late copy will be refused.
  mutating func settle(_ name: Bytes, sentAgo: UInt64, by user: String?, at level: Level)
    -> OperationFate
  {
    let fate = fate(of: name, sentAgo: sentAgo, for: user, at: level)
    guard fate == .unknown else { return fate }
    add(OperationName(name, owner: user), Operation(fingerprint: 0, time: clock, answer: .never))
    return .notApplied
  }

  /// Log time moved on by so many milliseconds. Forgets what is older than the promise, a few with
  /// each entry.
  mutating func pass(_ elapsed: UInt64) {
    guard !operations.isEmpty else { return }
    clock += min(elapsed, Limits.operationStep)
    for _ in 0..<Limits.operationsForgottenAtOnce {
      guard let (name, oldest) = oldest, oldest.time + Limits.operationTime < clock else { return }
      ages[0] = nil
      ages.removeFirst()
      ages.letGo(1)
      operations.remove(name)
      quota.add(-Self.size(name, oldest), for: name.owner)
      operationHash &-= Self.hash(name, oldest)
    }
  }

  func contains(_ name: Bytes, for user: String?, at level: Level) -> Bool {
    find(name, for: user, at: level) != nil
  }

  /// Rebuilds a table that has a name twice; see `uniqueNames`.
  mutating func removeDuplicates() {
    guard ages.count != operations.count else { return }
    var table = OperationTable()
    table.clock = clock
    for case let name? in ages where table.operations[name] == nil {
      if let operation = operations[name] { table.add(name, operation) }
    }
    self = table
  }

  /// The record that expires next. Below `uniqueNames` the queue can hold a name whose record is
  /// gone, and it then stands for any user's record of that name.
  private var oldest: (OperationName, Operation)? {
    guard let name = ages.first ?? nil else { return nil }
    if let operation = operations[name] { return (name, operation) }
    guard let other = find(name.bytes[...], for: nil, at: .first) else { return nil }
    return operations[other].map { (other, $0) }
  }

  private var wait: UInt64 {
    guard let (_, oldest) = oldest else { return 0 }
    let end = oldest.time + Limits.operationTime
    return end > clock ? end - clock : 0
  }

  private mutating func add(_ name: OperationName, _ operation: Operation) {
    operations[name] = operation
    ages.append(name)
    quota.add(Self.size(name, operation), for: name.owner)
    operationHash &+= Self.hash(name, operation)
  }

  private static func size(_ name: OperationName, _ operation: Operation) -> Int {
    let answer = if case .whole(let bytes) = operation.answer { bytes.count } else { 0 }
    // Two arrays, and a place in the map and in the queue.
    return name.bytes.count + answer + 128
  }

  private static func hash(_ name: OperationName, _ operation: Operation) -> UInt64 {
    var hash = StateHash(seed: 10)
    name.bytes.withUnsafeBytes { hash.combine($0) }
    hash.combine(operation.fingerprint)
    hash.combine(operation.time)
    switch operation.answer {
    case .whole(let bytes): bytes.withUnsafeBytes { hash.combine($0) }
    case .long(let revision): hash.combine(revision.number)
    case .never: hash.combine(0)
    }
    if let owner = name.owner { Array(owner.utf8).withUnsafeBytes { hash.combine($0) } }
    return hash.value
  }
}

/// An idempotency key and the user who sent it, ordered in that sequence.
struct OperationName: Comparable, Sendable {
  let bytes: [UInt8]
  /// Nil: it was sent without authentication.
  let owner: String?

  init(_ name: Bytes, owner: String?) {
    bytes = Array(name)
    self.owner = owner
  }

  static func < (a: OperationName, b: OperationName) -> Bool {
    a.bytes == b.bytes ? a.owner ?? "" < b.owner ?? "" : a.bytes.lexicographicallyPrecedes(b.bytes)
  }
}

extension OperationTable {
  static let name = TableName.operations
  static let version: UInt8 = 1

  private enum AnswerTag {
    static let whole: UInt8 = 1
    static let long: UInt8 = 2
    static let never: UInt8 = 3
    /// The owner comes first, and then the answer.
    static let owned: UInt8 = 4
  }

  /// The clock, and the names.
  var itemCount: Int { 1 + operations.count }

  /// Oldest first, so that they are forgotten in the same order after a restore.
  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    body { $0.write(clock) }
    for name in ages {
      guard let name, let operation = operations[name] else { continue }
      body {
        $0.write(sized: name.bytes)
        $0.write(operation.fingerprint)
        $0.write(operation.time)
        if let owner = name.owner {
          $0.write(AnswerTag.owned)
          $0.write(text: owner)
        }
        switch operation.answer {
        case .whole(let bytes):
          $0.write(AnswerTag.whole)
          $0.write(sized: bytes)
        case .long(let revision):
          $0.write(AnswerTag.long)
          $0.write(revision.number)
        case .never: $0.write(AnswerTag.never)
        }
      }
    }
  }

  mutating func restoreItem(from reader: inout ByteReader) throws(DecodingFault) {
    // The shortest operation is longer.
    if reader.remaining == 8 {
      clock = try reader.readUInt64()
      guard operations.isEmpty, clock < 1 << 62 else {
        throw .inconsistent("idempotency key clock")
      }
      return
    }
    let bytes = try reader.readSized(limit: Limits.nameBytes)
    let fingerprint = try reader.readUInt64()
    let time = try reader.readUInt64()
    var tag = try reader.readUInt8()
    var owner: String?
    if tag == AnswerTag.owned {
      owner = try reader.readText(limit: Limits.rightsNameBytes)
      tag = try reader.readUInt8()
    }
    let answer: Answer
    switch tag {
    case AnswerTag.whole:
      answer = .whole(Array(try reader.readSized(limit: Limits.answerBytes)))
    case AnswerTag.long: answer = .long(Revision(try reader.readUInt64()))
    case AnswerTag.never: answer = .never
    default: throw .unknown("answer", value: UInt64(tag))
    }
    let name = OperationName(bytes, owner: owner)
    guard operations[name] == nil, owner != "", time <= clock, quota.total <= quota.capacity else {
      throw .inconsistent(
        "duplicate idempotency key, or too many keys, or one with an invalid owner or timestamp")
    }
    add(name, Operation(fingerprint: fingerprint, time: time, answer: answer))
  }

  /// The last item came a second time; see `uniqueNames`. The record that it replaced still counts
  /// in the hash and the size, as it does on the nodes that applied the log.
  mutating func restoreDuplicate() throws(DecodingFault) {
    guard let name = ages.last ?? nil, let operation = operations[name] else {
      throw .inconsistent("duplicate idempotency key clock")
    }
    add(name, Operation(fingerprint: 0, time: operation.time, answer: .never))
    operations[name] = operation
  }
}

extension CommandResult.Outcome {
  /// Whether the write is in the store: a condition that does not hold keeps it out.
  fileprivate var isApplied: Bool {
    switch self {
    case .refused: false
    case .transaction(let done): done.hasWritten || done.succeeded
    case .put, .deleted, .compacted, .session, .lease, .renewed, .added, .settled, .serviceChanged,
      .rightsChanged:
      true
    }
  }
}

extension TransactionResult {
  fileprivate var hasWritten: Bool {
    steps.contains { step in
      switch step {
      case .put: true
      case .deleted(let count, _): count > 0
      case .range: false
      case .transaction(let inner): inner.hasWritten
      }
    }
  }
}
