public import BinaryCodec
public import ClientProtocol
public import RaftTypes

/// The replicated state machine: ordered, multi-version, deterministic. Its data model is etcd
/// v3's.
///
/// A value: it changes only through `apply` and `advance`, which take the log's entries one by one.
/// The state after an index is the same on every replica, whatever its clock or build. Copies and
/// views are cheap and independent. Not for use by several threads at once; a `StoreView` is.
///
/// ```swift
/// var store = Store()
/// let put = Command(.put(Put(key: key, value: value))).encoded()
/// let result = store.apply(put[...], at: LogIndex(1), time: now)
/// let page = try store.read(RangeQuery(range: .all))
/// ```
public struct Store: Sendable {
  var contents: StoreView
  // Old versions awaiting compaction. Kept outside `contents` so that views do not share the queue.
  // Rebuilt when a snapshot is restored.
  var garbage = ObsoleteVersionQueue()
  var reclaimer = VersionReclaimer()
  /// Leases from which the current command has detached a key.
  var detachedLeases: [UInt64] = []
  /// The maximum keys that one entry deletes with individual tombstones. Tests lower it.
  var tombstoneLimit = Limits.tombstoneLimit
  /// An existential makes Swift pass the store by address. Otherwise it copies the whole struct
  /// for every property that another module reads.
  private let addressOnly: (any Sendable)? = nil

  /// Creates an empty store at revision 1, with no log entries applied.
  public init() { contents = StoreView() }

  init(contents: StoreView, garbage: ObsoleteVersionQueue) {
    self.contents = contents
    self.garbage = garbage
  }

  /// Applies one entry's command atomically.
  ///
  /// Undecodable bytes yield `.refused(.malformed)` on every replica.
  /// - Precondition: `index` follows the last applied index.
  public mutating func apply(
    _ command: Bytes, at index: LogIndex, time: LogTime
  ) -> CommandResult {
    apply(decoded: try? Command(decoding: command), at: index, time: time)
  }

  mutating func apply(decoded command: consuming Command?, at index: LogIndex, time: LogTime)
    -> CommandResult
  {
    let (elapsed, historyCountBefore) = (advanceApplied(index, time), contents.historyCount)
    defer {
      if !detachedLeases.isEmpty { removeEmptyImplicitLeases() }
      // Clamp to zero, because `historyCount` shrinks if the command itself freed compacted
      // versions.
      collectGarbage(elapsed: elapsed, added: max(0, contents.historyCount - historyCountBefore))
    }
    guard let command, command.level <= contents.level else { return result(.refused(.malformed)) }
    if contents.auth.isEnabled, let rejection = contents.rejection(of: command) {
      return result(.refused(rejection))
    }
    guard let stamp = command.stamp else { return execute(command) }
    switch contents.sessions.deduplicate(
      stamp, at: contents.appliedTime, revision: contents.revision, for: command.caller?.name)
    {
    case .respond(let result): return result
    case .new:
      let result = execute(command)
      contents.sessions.cache(result, for: stamp)
      return result
    }
  }

  /// Applies a log entry of any kind.
  ///
  /// Besides commands, this records VIP claims and feature levels. Every entry advances the applied
  /// index and time.
  /// - Returns: the result of a command, or nil for other entries.
  /// - Precondition: the entry follows the last applied one.
  public mutating func apply(_ entry: Entry) -> CommandResult? {
    switch entry.payload {
    case .command(let bytes): return apply(bytes, at: entry.index, time: entry.logTime)
    case .genesis, .membership, .snapshotMark: advance(to: entry.index, time: entry.logTime)
    case .termStart(let bytes):
      advance(to: entry.index, time: entry.logTime)
      // A leader's first log entry normally announces that it will take over the virtual IP. A
      // leader without a configured virtual IP omits this claim, so there is nothing to record.
      guard let claim = try? VIPClaim(decoding: bytes) else { return nil }
      contents.addresses.claim(claim, in: entry.term, at: entry.logTime)
    case .level(let level):
      advance(to: entry.index, time: entry.logTime)
      if contents.level == .first, level >= .boundedWork, contents.compacted > Revision(0) {
        contents.legacyCompaction = LegacyCompactionTable(revision: contents.compacted)
      }
      contents.raiseLevel(to: level)
      if contents.level >= IdempotencyTable.uniqueKeysLevel {
        contents.idempotency.removeDuplicates()
      }
      // Feature level 1 did not record when revisions were written. On upgrading from that level,
      // give the time-to-revision table its first entry, for the current revision.
      contents.timestamps.record(
        contents.revision, in: contents.appliedTime.milliseconds / 1000,
        oldest: contents.oldestRevision)
    case .address(let bytes):
      advance(to: entry.index, time: entry.logTime)
      if level >= .vipDowntime, let failover = try? VIPFailoverRecord(decoding: bytes) {
        contents.addresses.note(failover, in: entry.term, at: entry.logTime)
      }
      guard let action = try? VIPClaimEvent(decoding: bytes) else { return nil }
      contents.addresses.note(action, in: entry.term, at: entry.logTime)
    }
    return nil
  }

  /// Applies a log entry that has no command. This advances the applied index and time, expires
  /// sessions and frees compacted history.
  /// - Precondition: `index` follows the last applied index.
  public mutating func advance(to index: LogIndex, time: LogTime) {
    let elapsed = advanceApplied(index, time)
    collectGarbage(elapsed: elapsed, added: 0)
  }

  /// Advances the applied index and time to those of a new log entry.
  /// - Returns: the milliseconds elapsed since the previous entry's timestamp.
  private mutating func advanceApplied(_ index: LogIndex, _ time: LogTime) -> UInt64 {
    precondition(
      index == contents.appliedIndex.next,
      "Store: entry \(index) does not follow the applied \(contents.appliedIndex)")
    contents.sessions.expire(from: contents.appliedTime, to: time)
    contents.appliedIndex = index
    let before = contents.appliedTime
    contents.appliedTime = max(before, time)
    let elapsed = contents.appliedTime.milliseconds - before.milliseconds
    if contents.auth.nextOverlapEnd <= contents.appliedTime.milliseconds {
      contents.auth.endOverlaps(at: contents.appliedTime.milliseconds)
    }
    if contents.level > .first {
      contents.idempotency.advanceClock(elapsed)
      let second = before.milliseconds / 1000
      if contents.appliedTime.milliseconds / 1000 > second {
        contents.timestamps.record(contents.revision, in: second, oldest: contents.oldestRevision)
      }
    }
    return elapsed
  }

  /// An immutable view of the current state, created in constant time.
  public func view() -> StoreView { contents }

  /// The cluster's feature level, which determines the commands that are allowed.
  public var level: FeatureLevel { contents.level }
  public var revision: Revision { contents.revision }
  public var oldestRevision: Revision { contents.oldestRevision }
  public var appliedIndex: LogIndex { contents.appliedIndex }
  public var appliedTime: LogTime { contents.appliedTime }
  /// A hash of the whole state, equal on all replicas at the same applied index.
  public var stateHash: UInt64 { contents.stateHash }
  /// A hash of all retained key versions, excluding other state.
  public var keyHash: UInt64 { contents.recordHash }
  public var statistics: StoreStatistics { contents.statistics }
  /// The number of compacted versions still in memory because an older view may read them.
  public var heldVersions: Int { reclaimer.count }
  /// The history of which leaders claimed, acquired and released the virtual IP.
  package var addresses: VIPClaimHistory { contents.addresses }

  /// Reads one page of a range, at the current or an older revision.
  public func read(_ query: RangeQuery) throws(StoreRejection) -> RangeResult {
    try contents.read(query)
  }

  /// Reads the current values of `keys` in the given order, omitting those that do not exist.
  public func read(_ keys: [Bytes]) throws(StoreRejection) -> RangeResult {
    try contents.read(keys)
  }

  /// Whether the query is expensive enough to run on a background thread, against an immutable
  /// `StoreView`.
  public func isScan(_ query: RangeQuery) -> Bool { contents.isScan(query) }

  /// Executes one operation against the store.
  /// - Parameter user: the authenticated caller, or nil if there is none. This user owns any
  ///   session, lease or idempotency key that the operation creates.
  mutating func execute(_ operation: Command.Operation, for user: String?) -> CommandResult {
    let next = contents.revision.next
    switch operation {
    case .put(let put):
      if let rejection = contents.rejection(of: put)
        ?? contents.quotaRejection(put.key, valueBytes: put.value.count, for: user)
      {
        return result(.refused(rejection))
      }
      let previous = write(put, at: next)
      contents.revision = next
      return result(.put(previous: previous))
    case .delete(let delete): return execute(delete, at: next)
    case .transaction(let transaction): return execute(transaction, at: next, for: user)
    case .compact(let revision): return compact(to: revision)
    case .raiseRevision(let revision): return raise(to: revision)
    case .session(let operation):
      return result(
        contents.sessions.apply(
          operation, uniqueID: contents.uniqueID, time: contents.appliedTime, for: user))
    case .lease(let operation): return execute(operation, at: next, for: user)
    case .putFor(var put, let timeToLive):
      guard contents.admits(put.origin) else {
        return result(.refused(.futureRevision(current: contents.revision)))
      }
      if let rejection = contents.quotaRejection(put.key, valueBytes: put.value.count, for: user) {
        return result(.refused(rejection))
      }
      let isImplicit = level >= FeatureLevel(4)
      let granted = grant(
        isImplicit ? put.lease : nil, timeToLive: timeToLive, for: user, isImplicit: isImplicit)
      guard case .lease(let lease) = granted else { return result(granted) }
      put.lease = lease.id
      return execute(.put(put), for: user)
    case .add(let increment): return execute(increment, at: next, for: user)
    case .release(let lock): return release(lock, at: next)
    case .service(let operation):
      return result(
        contents.services.apply(
          operation, at: contents.appliedIndex, time: contents.appliedTime))
    case .auth(let changes):
      let time = contents.appliedTime.milliseconds
      let outcome = contents.auth.apply(changes, uniqueID: contents.uniqueID, time: time)
      for case .removeUser(let name) in changes where outcome == .authChanged {
        contents.authors.markRemoved(name, at: contents.revision)
      }
      return result(outcome)
    case .quota(let quota): return execute(quota)
    case .settle(let name, let sentAgo): return resolve(name, sentAgo: sentAgo, for: user)
    }
  }

  func result(_ outcome: CommandResult.Outcome) -> CommandResult {
    CommandResult(revision: contents.revision, outcome: outcome)
  }
}
