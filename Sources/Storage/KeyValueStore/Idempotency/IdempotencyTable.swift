internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// Stores the results of writes by idempotency key (`Idempotency-Key`), so that each is applied at
/// most once.
///
/// A key is retained for at least ten minutes on the table's own clock. That clock follows log time
/// but advances at most one second per entry, so a leader with a wrong wall clock cannot expire all
/// keys at once. A full table rejects new keys, because evicting a recent one could let a delayed
/// retry be applied twice.
struct IdempotencyTable: ReplicatedMetadataTable {
  enum CachedResponse: Sendable, Equatable {
    /// The encoded result.
    case encoded([UInt8])
    /// The result was too large to cache. The write was applied at this revision.
    case tooLarge(Revision)
    /// The client canceled the write before it arrived. If it arrives later, it is rejected.
    case canceled
  }

  struct IdempotencyRecord: Sendable {
    let fingerprint: UInt64
    /// When the record was added, in milliseconds on `IdempotencyTable.clock`.
    let time: UInt64
    let response: CachedResponse
  }

  enum DeduplicationResult {
    case new
    case respond(CommandResult)
  }

  /// The feature level (cluster-wide behavior version) that fixes duplicate idempotency keys. At
  /// lower levels, a `settle` command, which resolves the outcome of a write, stores its
  /// idempotency key twice if it targets that same key. The duplicate blocks the expiry of all
  /// later keys and makes snapshots inconsistent. Those levels keep the bug for compatibility.
  static let uniqueKeysLevel = FeatureLevel(4)

  private var operations = ChunkedMap<ScopedIdempotencyKey, IdempotencyRecord>()
  /// The idempotency keys in order of expiry, oldest first.
  private var expiryQueue = ChunkedQueue<ScopedIdempotencyKey?>()
  private var quota = UserQuota(limit: Limits.idempotencyBytes)
  private var clock: UInt64 = 0
  private var operationHash: UInt64 = 0

  var stateHash: UInt64 {
    var hash = StateHash(seed: 11)
    hash.combine(operationHash)
    hash.combine(clock)
    return hash.value
  }

  /// Looks up the idempotency key `name` for `user`. Below feature level 4, all users share one
  /// namespace. Anonymous records are visible to all users, and anonymous callers see all records,
  /// so that a retry is recognized after authentication is switched on or off.
  private func find(_ name: Bytes, for user: String?, at level: FeatureLevel)
    -> ScopedIdempotencyKey?
  {
    let anonymous = ScopedIdempotencyKey(name, owner: nil)
    if let user, level >= UserQuota.perUserLevel {
      return [ScopedIdempotencyKey(name, owner: user), anonymous].first { operations[$0] != nil }
    }
    var found: ScopedIdempotencyKey?
    operations.visit(from: anonymous) { candidate, _ in
      if candidate.bytes == anonymous.bytes { found = candidate }
      return false
    }
    return found
  }

  /// Whether the idempotency key belongs to another user. Always false from feature level 4, where
  /// each user has a separate namespace.
  func isOwned(_ name: Bytes, butNotBy user: String?, at level: FeatureLevel) -> Bool {
    guard let user, level < UserQuota.perUserLevel,
      let owner = find(name, for: user, at: level)?.owner
    else { return false }
    return owner != user
  }

  func deduplicate(
    _ key: IdempotencyKey, revision: Revision, for user: String?, at level: FeatureLevel
  ) -> DeduplicationResult {
    func reject(_ rejection: StoreRejection) -> DeduplicationResult {
      .respond(CommandResult(revision: revision, outcome: .refused(rejection)))
    }
    guard let name = find(key.name, for: user, at: level), let known = operations[name] else {
      return quotaRejection(for: key.name, of: user, at: level).map(reject) ?? .new
    }
    if isOwned(key.name, butNotBy: user, at: level) { return reject(.forbidden(.ownership)) }
    if known.response == .canceled { return reject(.settled) }
    guard known.fingerprint == key.fingerprint else { return reject(.keyReused) }
    switch known.response {
    case .encoded(let bytes):
      guard let result = try? CommandResult(decoding: bytes[...]) else {
        return reject(.responseForgotten(revision))
      }
      return .respond(result)
    case .tooLarge(let revision): return reject(.responseForgotten(revision))
    case .canceled: return reject(.settled)
    }
  }

  /// The rejection if a new key would exceed the quota, otherwise nil.
  func quotaRejection(for name: Bytes, of user: String?, at level: FeatureLevel) -> StoreRejection?
  {
    let fits = quota.admits(name.count + Limits.responseBytes, for: user, at: level)
    return fits ? nil : .tooManyOperations(wait: timeUntilNextExpiry)
  }

  mutating func cache(_ result: CommandResult, for key: IdempotencyKey, of user: String?) {
    let encoded = result.encoded()
    add(
      ScopedIdempotencyKey(key.name, owner: user),
      IdempotencyRecord(
        fingerprint: key.fingerprint, time: clock,
        response: encoded.count <= Limits.responseBytes
          ? .encoded(encoded) : .tooLarge(result.revision)))
  }

  /// Returns the status of the write with the idempotency key `name`. `sentAgo` is the number of
  /// milliseconds since the client sent the write. If the key is not found, this age determines
  /// whether the key could already have expired.
  func status(of name: Bytes, sentAgo: UInt64, for user: String?, at level: FeatureLevel)
    -> IdempotentWriteStatus
  {
    guard let name = find(name, for: user, at: level), let known = operations[name] else {
      return sentAgo < Limits.idempotencyRetention ? .unknown : .forgotten
    }
    switch known.response {
    case .canceled: return .notApplied
    case .tooLarge(let revision): return .applied(revision)
    case .encoded(let bytes):
      guard let result = try? CommandResult(decoding: bytes[...]) else { return .forgotten }
      return result.outcome.isApplied ? .applied(result.revision) : .notApplied
    }
  }

  /// Returns a final status for the write with the idempotency key `name`. If the write has not
  /// been seen, its key is recorded as canceled, so that the write is rejected if it arrives later.
  mutating func resolve(_ name: Bytes, sentAgo: UInt64, by user: String?, at level: FeatureLevel)
    -> IdempotentWriteStatus
  {
    let status = status(of: name, sentAgo: sentAgo, for: user, at: level)
    guard status == .unknown else { return status }
    add(
      ScopedIdempotencyKey(name, owner: user),
      IdempotencyRecord(fingerprint: 0, time: clock, response: .canceled))
    return .notApplied
  }

  /// Advances the clock by `elapsed` milliseconds of log time and expires a bounded number of keys.
  mutating func advanceClock(_ elapsed: UInt64) {
    guard !operations.isEmpty else { return }
    clock += min(elapsed, Limits.idempotencyClockStep)
    for _ in 0..<Limits.idempotencyExpiryBatch {
      guard let (name, oldest) = oldest, oldest.time + Limits.idempotencyRetention < clock else {
        return
      }
      expiryQueue[0] = nil
      expiryQueue.removeFirst()
      expiryQueue.letGo(1)
      operations.remove(name)
      quota.add(-Self.size(name, oldest), for: name.owner)
      operationHash &-= Self.hash(name, oldest)
    }
  }

  func contains(_ name: Bytes, for user: String?, at level: FeatureLevel) -> Bool {
    find(name, for: user, at: level) != nil
  }

  /// Rebuilds the table if it contains duplicate idempotency keys, which can occur below feature
  /// level 4.
  mutating func removeDuplicates() {
    guard expiryQueue.count != operations.count else { return }
    var table = IdempotencyTable()
    table.clock = clock
    for case let name? in expiryQueue where table.operations[name] == nil {
      if let operation = operations[name] { table.add(name, operation) }
    }
    self = table
  }

  /// The record that expires next. Below feature level 4, a key can be in the expiry queue twice,
  /// so the record for the first queued key may already be gone. In that case, this returns a
  /// record with the same key, regardless of its owner.
  private var oldest: (ScopedIdempotencyKey, IdempotencyRecord)? {
    guard let name = expiryQueue.first ?? nil else { return nil }
    if let operation = operations[name] { return (name, operation) }
    guard let other = find(name.bytes[...], for: nil, at: .first) else { return nil }
    return operations[other].map { (other, $0) }
  }

  private var timeUntilNextExpiry: UInt64 {
    guard let (_, oldest) = oldest else { return 0 }
    let end = oldest.time + Limits.idempotencyRetention
    return end > clock ? end - clock : 0
  }

  private mutating func add(_ name: ScopedIdempotencyKey, _ operation: IdempotencyRecord) {
    operations[name] = operation
    expiryQueue.append(name)
    quota.add(Self.size(name, operation), for: name.owner)
    operationHash &+= Self.hash(name, operation)
  }

  private static func size(_ name: ScopedIdempotencyKey, _ operation: IdempotencyRecord) -> Int {
    let response = if case .encoded(let bytes) = operation.response { bytes.count } else { 0 }
    // 128 bytes of overhead for two arrays, the map entry and the queue entry.
    return name.bytes.count + response + 128
  }

  private static func hash(_ name: ScopedIdempotencyKey, _ operation: IdempotencyRecord) -> UInt64 {
    var hash = StateHash(seed: 10)
    name.bytes.withUnsafeBytes { hash.combine($0) }
    hash.combine(operation.fingerprint)
    hash.combine(operation.time)
    switch operation.response {
    case .encoded(let bytes): bytes.withUnsafeBytes { hash.combine($0) }
    case .tooLarge(let revision): hash.combine(revision.number)
    case .canceled: hash.combine(0)
    }
    if let owner = name.owner { Array(owner.utf8).withUnsafeBytes { hash.combine($0) } }
    return hash.value
  }
}

/// An idempotency key and the user who sent it, ordered by key and then by user.
struct ScopedIdempotencyKey: Comparable, Sendable {
  let bytes: [UInt8]
  /// Nil if the request was unauthenticated.
  let owner: String?

  init(_ name: Bytes, owner: String?) {
    bytes = Array(name)
    self.owner = owner
  }

  static func < (a: ScopedIdempotencyKey, b: ScopedIdempotencyKey) -> Bool {
    a.bytes == b.bytes ? a.owner ?? "" < b.owner ?? "" : a.bytes.lexicographicallyPrecedes(b.bytes)
  }
}

extension IdempotencyTable {
  static let name = SnapshotTableTag.operations
  static let version: UInt8 = 1

  private enum CachedResponseTag {
    static let encoded: UInt8 = 1
    static let tooLarge: UInt8 = 2
    static let canceled: UInt8 = 3
    /// Marks a record that belongs to a user. The user name is encoded next, followed by the actual
    /// response tag.
    static let owned: UInt8 = 4
  }

  /// The number of snapshot items: one for the table's clock, plus one per idempotency key.
  var itemCount: Int { 1 + operations.count }

  /// Writes keys oldest first, so that they expire in the same order after a restore.
  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void) {
    body { $0.write(clock) }
    for name in expiryQueue {
      guard let name, let operation = operations[name] else { continue }
      body {
        $0.write(sized: name.bytes)
        $0.write(operation.fingerprint)
        $0.write(operation.time)
        if let owner = name.owner {
          $0.write(CachedResponseTag.owned)
          $0.write(text: owner)
        }
        switch operation.response {
        case .encoded(let bytes):
          $0.write(CachedResponseTag.encoded)
          $0.write(sized: bytes)
        case .tooLarge(let revision):
          $0.write(CachedResponseTag.tooLarge)
          $0.write(revision.number)
        case .canceled: $0.write(CachedResponseTag.canceled)
        }
      }
    }
  }

  mutating func restoreItem(from reader: inout ByteReader) throws(BinaryDecodingError) {
    // An 8-byte snapshot item is the table's clock; idempotency records are always longer.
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
    if tag == CachedResponseTag.owned {
      owner = try reader.readText(limit: Limits.authNameBytes)
      tag = try reader.readUInt8()
    }
    let response: CachedResponse
    switch tag {
    case CachedResponseTag.encoded:
      response = .encoded(Array(try reader.readSized(limit: Limits.responseBytes)))
    case CachedResponseTag.tooLarge: response = .tooLarge(Revision(try reader.readUInt64()))
    case CachedResponseTag.canceled: response = .canceled
    default: throw .unknown("answer", value: UInt64(tag))
    }
    let name = ScopedIdempotencyKey(bytes, owner: owner)
    guard operations[name] == nil, owner != "", time <= clock, quota.total <= quota.capacity else {
      throw .inconsistent(
        "duplicate idempotency key, or too many keys, or one with an invalid owner or timestamp")
    }
    add(name, IdempotencyRecord(fingerprint: fingerprint, time: time, response: response))
  }

  /// Stores the most recently restored idempotency key a second time. This reproduces a bug below
  /// feature level 4, where applying the log can store a key twice. Both copies count toward the
  /// hash and quota, so that a node restored from a snapshot has the same state as nodes that
  /// applied the log.
  mutating func restoreDuplicate() throws(BinaryDecodingError) {
    guard let name = expiryQueue.last ?? nil, let operation = operations[name] else {
      throw .inconsistent("duplicate idempotency key clock")
    }
    add(name, IdempotencyRecord(fingerprint: 0, time: operation.time, response: .canceled))
    operations[name] = operation
  }
}

extension CommandResult.Outcome {
  /// Whether the write took effect. False if it was rejected, or if its condition failed and it
  /// wrote nothing.
  fileprivate var isApplied: Bool {
    switch self {
    case .refused: false
    case .transaction(let done): done.hasWritten || done.succeeded
    case .put, .deleted, .compacted, .session, .lease, .renewed, .added, .settled, .serviceChanged,
      .authChanged, .quotaChanged:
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
