internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// A deliberately simple reference model of the state machine, which keeps every version of every
/// key. It shares no code with the real store.
///
/// Applying the committed entries in order yields the expected result of every command and of every
/// read at any revision.
struct ReferenceStore {
  struct KeyVersion {
    let revision: UInt64
    /// Nil if this version is a deletion.
    let value: Bytes?
    let created: UInt64
    let count: UInt64
    let lease: LeaseID?
  }
  private struct Session {
    let timeToLive: UInt64
    var lastUse: UInt64
    var lastSequence: UInt64 = 0
    var response: CommandResult?
  }

  struct Lease {
    let timeToLive: UInt64
    /// The expiry time, measured by `leaseClock`.
    var end: UInt64
    /// When the last renewal was committed.
    var renewed: Instant
    /// Whether the lease exists only as long as a key is attached.
    var isImplicit = false
  }
  /// The record of a write with an idempotency key.
  struct IdempotentWrite {
    let fingerprint: UInt64
    /// The write's cached result. Nil if a client queried the write's outcome and was told that it
    /// had not been applied.
    let response: CommandResult?
  }

  private(set) var level = FeatureLevel.first
  var revision: UInt64 = 1
  private(set) var compacted: UInt64 = 0
  // All versions of each key. Simulated keys are ASCII, so as strings they sort in byte order.
  var keys: [String: [KeyVersion]] = [:]
  /// Which keys each revision changed.
  private(set) var changes: [UInt64: [String]] = [:]
  private var sessions: [UInt64: Session] = [:]
  private var time: UInt64 = 0
  private(set) var permissions = AuthReferenceModel()

  private var quotas: [String: Quota] = [:]

  var leases: [UInt64: Lease] = [:]
  var leaseClock: UInt64 = 0
  /// Leases that have expired since this list was last cleared.
  var expired: [UInt64] = []
  /// Idempotent writes by key. The model never evicts them.
  var operations: [[UInt8]: IdempotentWrite] = [:]
  /// The time at which the latest entries were committed.
  var now = Instant(nanoseconds: 0)

  mutating func raise(to level: FeatureLevel) { self.level = max(level, self.level) }

  /// Skips to a later revision. All earlier ones count as compacted.
  mutating func raise(to wanted: UInt64) {
    if wanted > revision { (revision, compacted) = (wanted, wanted) }
  }

  /// The first revision in `range` that has changed a key and satisfies `predicate`. The range may
  /// span a raise, and so be too long to visit.
  func firstChange(in range: Range<UInt64>, where predicate: (UInt64) -> Bool) -> UInt64? {
    guard range.count > changes.count else { return range.first(where: predicate) }
    return changes.keys.filter(range.contains).sorted().first(where: predicate)
  }

  /// Advances the store's clock to the timestamp of a log entry. Called for every entry.
  mutating func advance(to logTime: LogTime) { time = max(time, logTime.milliseconds) }

  /// Applies the command committed at `index` and returns its result.
  mutating func apply(_ command: Command, at index: LogIndex) -> CommandResult {
    defer { leases = leases.filter { !$0.value.isImplicit || !keys(of: LeaseID($0.key)).isEmpty } }
    guard command.level <= level else { return rejected(.malformed) }
    if let rejection = permissions.rejection(of: command, leaseKeys: keys(of:)) {
      return rejected(rejection)
    }
    guard let stamp = command.stamp else { return applyIdempotently(command, index) }
    guard var session = touchSession(stamp.session) else { return rejected(.sessionExpired) }
    if stamp.sequence <= session.lastSequence {
      guard stamp.sequence == session.lastSequence, let response = session.response else {
        return rejected(.staleSequence(last: session.lastSequence))
      }
      return response
    }
    let result = applyIdempotently(command, index)
    session.lastSequence = stamp.sequence
    session.response = result
    sessions[stamp.session] = session
    return result
  }

  private mutating func touchSession(_ id: UInt64) -> Session? {
    guard var session = sessions[id] else { return nil }
    guard time <= session.lastUse + session.timeToLive else {
      sessions[id] = nil
      return nil
    }
    session.lastUse = time
    sessions[id] = session
    return session
  }

  mutating func execute(_ operation: Command.Operation, _ index: LogIndex) -> CommandResult {
    let next = revision + 1
    switch operation {
    case .put(let put):
      if let unknown = unknownLease(put) { return rejected(.leaseNotFound(unknown)) }
      if let rejection = quotaRejection(of: [put]) { return rejected(rejection) }
      let previous = write(put, next)
      revision = next
      return result(.put(previous: previous))
    case .delete(let delete):
      let removed = remove(delete.range, next)
      if !removed.isEmpty { revision = next }
      return result(
        .deleted(count: UInt64(removed.count), previous: delete.wantsPrevious ? removed : []))
    case .transaction(let transaction): return execute(transaction, next)
    case .raiseRevision(let wanted):
      raise(to: wanted.number)
      return result(.compacted)
    case .compact(let wanted):
      guard wanted.number <= revision else {
        return rejected(.futureRevision(current: Revision(revision)))
      }
      guard wanted.number > compacted else {
        return rejected(.compacted(oldest: Revision(max(compacted, 1))))
      }
      compacted = wanted.number
      return result(.compacted)
    case .session(let operation): return result(execute(operation, index))
    case .lease(let operation): return execute(operation, index)
    case .putFor(var put, let timeToLive):
      let lease = grant(level >= FeatureLevel(4) ? put.lease : nil, timeToLive, index)
      leases[lease]?.isImplicit = level >= FeatureLevel(4)
      put.lease = LeaseID(lease)
      return execute(.put(put), index)
    case .add(let addition): return add(addition, next)
    case .release(let lock): return release(lock, next)
    case .settle(let name, let sentAgo): return result(.settled(settle(name, sentAgo)))
    // Simulated clients never send this operation.
    case .service: return rejected(.malformed)
    case .auth(let changes): return result(permissions.apply(changes))
    case .quota(let quota):
      quotas[Self.text(quota.prefix)] = quota.isUnlimited ? nil : quota
      return result(.quotaChanged)
    }
  }

  /// Names the first put's innermost quota that is exceeded. Only puts and transactions write
  /// under the simulated quotas.
  private func quotaRejection(of puts: [Put]) -> StoreRejection? {
    guard !quotas.isEmpty else { return nil }
    var counts = quotas.mapValues { items(.prefix($0.prefix), at: .max).count }
    for put in puts {
      let isNew = items(.key(put.key), at: .max).isEmpty
      for (name, quota) in quotas.sorted(by: { $0.key.count > $1.key.count })
      where put.key.starts(with: quota.prefix) && !quota.warnsOnly {
        if isNew { counts[name, default: 0] += 1 }
        if isNew, let limit = quota.keys, counts[name, default: 0] > limit {
          return .quotaExceeded(Quota(prefix: quota.prefix, keys: limit))
        }
        if quota.size == 0 { return .quotaExceeded(Quota(prefix: quota.prefix, size: 0)) }
      }
    }
    return nil
  }

  /// The ID of a lease or session created by the entry at `index`.
  func generatedID(_ index: LogIndex) -> UInt64 {
    level > .first ? index.number + revision : index.number
  }

  private mutating func execute(
    _ operation: SessionOperation, _ index: LogIndex
  ) -> CommandResult.Outcome {
    switch operation {
    case .open(let timeToLive):
      sessions[generatedID(index)] = Session(
        timeToLive: min(max(timeToLive, 1000), 86_400_000), lastUse: time)
      return .session(generatedID(index))
    case .renew(let id): return touchSession(id) == nil ? .refused(.sessionExpired) : .session(id)
    case .close(let id):
      guard touchSession(id) != nil else { return .refused(.sessionExpired) }
      sessions[id] = nil
      return .session(id)
    }
  }

  // Executes a transaction. Nesting, historical reads and writing a key twice are unsupported,
  // because simulated clients never use them.
  private mutating func execute(
    _ transaction: Transaction, _ next: UInt64
  ) -> CommandResult {
    let succeeded = transaction.compare.allSatisfy(evaluate)
    var steps: [TransactionResult.StepResult] = []
    var wrote = false
    let branch = succeeded ? transaction.success : transaction.failure
    for case .put(let put) in branch {
      if let unknown = unknownLease(put) { return rejected(.leaseNotFound(unknown)) }
    }
    let puts = branch.compactMap { if case .put(let put) = $0 { put } else { nil } }
    if let rejection = quotaRejection(of: puts) { return rejected(rejection) }
    for step in branch {
      switch step {
      case .put(let put):
        steps.append(.put(previous: write(put, next)))
        wrote = true
      case .delete(let delete):
        let removed = remove(delete.range, next)
        wrote = wrote || !removed.isEmpty
        steps.append(
          .deleted(count: UInt64(removed.count), previous: delete.wantsPrevious ? removed : []))
      case .range(let query):
        steps.append(.range(read(query, at: .max, reportedAs: wrote ? next : revision)))
      case .transaction: preconditionFailure("ReferenceStore: a nested transaction")
      }
    }
    if wrote { revision = next }
    return result(.transaction(TransactionResult(succeeded: succeeded, steps: steps)))
  }

  private func evaluate(_ comparison: Comparison) -> Bool {
    let items = items(comparison.range, at: .max)
    guard !items.isEmpty else {
      switch comparison.target {
      case .value: return false
      case .version(let number), .lease(let number): return compare(0, number, comparison.relation)
      case .createRevision(let number), .modRevision(let number):
        return compare(0, number.number, comparison.relation)
      }
    }
    return items.allSatisfy { item in
      switch comparison.target {
      case .value(let bytes):
        let (a, b) = (Array(item.value), Array(bytes))
        return compare(
          a == b ? 1 : a.lexicographicallyPrecedes(b) ? 0 : 2, 1, comparison.relation)
      case .version(let number): return compare(item.version, number, comparison.relation)
      case .lease(let number):
        return compare(item.lease?.number ?? 0, number, comparison.relation)
      case .createRevision(let number):
        return compare(item.createRevision.number, number.number, comparison.relation)
      case .modRevision(let number):
        return compare(item.modRevision.number, number.number, comparison.relation)
      }
    }
  }

  private func compare(_ a: UInt64, _ b: UInt64, _ relation: Comparison.Relation) -> Bool {
    switch relation {
    case .equal: a == b
    case .notEqual: a != b
    case .less: a < b
    case .greater: a > b
    }
  }

  mutating func write(_ put: Put, _ next: UInt64) -> KeyValue? {
    let key = Self.text(put.key)
    changes[next, default: []].append(key)
    let old = keys[key]?.last.flatMap { Self.item(key, $0) }
    keys[key, default: []].append(
      KeyVersion(
        revision: next, value: put.value, created: old?.createRevision.number ?? next,
        count: (old?.version ?? 0) + 1, lease: put.lease))
    return put.wantsPrevious ? old : nil
  }

  mutating func remove(_ range: KeyRange, _ next: UInt64) -> [KeyValue] {
    let toRemove = items(range, at: .max)
    for item in toRemove {
      changes[next, default: []].append(Self.text(item.key))
      keys[Self.text(item.key), default: []].append(
        KeyVersion(revision: next, value: nil, created: 0, count: 0, lease: nil))
    }
    return toRemove
  }

  func result(_ outcome: CommandResult.Outcome) -> CommandResult {
    CommandResult(revision: Revision(revision), outcome: outcome)
  }

  func rejected(_ rejection: StoreRejection) -> CommandResult { result(.refused(rejection)) }
}
