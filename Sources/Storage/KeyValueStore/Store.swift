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
  // Beside `contents`, so that views do not share it: it is rebuilt when a snapshot is read.
  var garbage = Garbage()
  var severance = Severance()
  /// Leases from which the present command has taken a key.
  var vacated: [UInt64] = []
  /// See `Limits.deletedSingly`; tests choose less.
  var deletedSingly = Limits.deletedSingly

  /// Empty, at revision 1, nothing applied.
  public init() { contents = StoreView() }

  init(contents: StoreView, garbage: Garbage) {
    self.contents = contents
    self.garbage = garbage
  }

  /// Applies the command of one entry, whole or not at all.
  ///
  /// Bytes that are no command are answered `.refused(.malformed)`, on every replica alike.
  /// - Precondition: `index` follows the last applied one.
  public mutating func apply(
    _ command: Bytes, at index: LogIndex, time: LogTime
  ) -> CommandResult {
    apply(decoded: try? Command(decoding: command), at: index, time: time)
  }

  mutating func apply(decoded command: consuming Command?, at index: LogIndex, time: LogTime)
    -> CommandResult
  {
    let (elapsed, kept) = (note(index, time), contents.historyCount)
    defer {
      if !vacated.isEmpty { endVacatedLeases() }
      // An entry that came to free history leaves less of it than there was.
      collectGarbage(elapsed: elapsed, added: max(0, contents.historyCount - kept))
    }
    guard let command, command.level <= contents.level else { return result(.refused(.malformed)) }
    if contents.rights.isEnabled, let refusal = contents.refusal(of: command) {
      return result(.refused(refusal))
    }
    guard let stamp = command.stamp else { return execute(command) }
    switch contents.sessions.judge(
      stamp, at: contents.appliedTime, revision: contents.revision, for: command.caller?.name)
    {
    case .answered(let result): return result
    case .new:
      let result = execute(command)
      contents.sessions.remember(result, for: stamp)
      return result
    }
  }

  /// Applies one entry of the log, whatever it carries.
  ///
  /// Besides commands it notes who claimed the virtual IP. Index and time move on with every entry.
  /// - Returns: the answer to a command; nil for every other entry.
  /// - Precondition: the entry follows the last applied one.
  public mutating func apply(_ entry: Entry) -> CommandResult? {
    switch entry.payload {
    case .command(let bytes): return apply(bytes, at: entry.index, time: entry.logTime)
    case .genesis, .membership, .snapshotMark: advance(to: entry.index, time: entry.logTime)
    case .termStart(let bytes):
      advance(to: entry.index, time: entry.logTime)
      // A node without a virtual IP says nothing there.
      guard let claim = try? AddressClaim(decoding: bytes) else { return nil }
      contents.addresses.claim(claim, in: entry.term, at: entry.logTime)
    case .level(let level):
      advance(to: entry.index, time: entry.logTime)
      contents.level = max(contents.level, level)
      if contents.level >= OperationTable.uniqueNames { contents.operations.removeDuplicates() }
      // Of the revisions before nobody knows the time.
      contents.moments.note(
        contents.revision, in: contents.appliedTime.milliseconds / 1000,
        oldest: contents.oldestRevision)
    case .address(let bytes):
      advance(to: entry.index, time: entry.logTime)
      guard let deed = try? AddressDeed(decoding: bytes) else { return nil }
      contents.addresses.note(deed, in: entry.term, at: entry.logTime)
    }
    return nil
  }

  /// Notes an entry that changes nothing, so that index and time move on: sessions expire by it,
  /// compacted history is dropped.
  /// - Precondition: `index` follows the last applied one.
  public mutating func advance(to index: LogIndex, time: LogTime) {
    let elapsed = note(index, time)
    collectGarbage(elapsed: elapsed, added: 0)
  }

  /// - Returns: by how many milliseconds log time moved.
  private mutating func note(_ index: LogIndex, _ time: LogTime) -> UInt64 {
    precondition(
      index == contents.appliedIndex.next,
      "Store: entry \(index) does not follow the applied \(contents.appliedIndex)")
    contents.sessions.expire(from: contents.appliedTime, to: time)
    contents.appliedIndex = index
    let before = contents.appliedTime
    contents.appliedTime = max(before, time)
    let elapsed = contents.appliedTime.milliseconds - before.milliseconds
    if contents.level > .first {
      contents.operations.pass(elapsed)
      let second = before.milliseconds / 1000
      if contents.appliedTime.milliseconds / 1000 > second {
        contents.moments.note(contents.revision, in: second, oldest: contents.oldestRevision)
      }
    }
    return elapsed
  }

  /// The state as it is now; constant time.
  public func view() -> StoreView { contents }

  /// The cluster's level, as the log says it: what commands may do.
  public var level: Level { contents.level }
  public var revision: Revision { contents.revision }
  public var oldestRevision: Revision { contents.oldestRevision }
  public var appliedIndex: LogIndex { contents.appliedIndex }
  public var appliedTime: LogTime { contents.appliedTime }
  /// See `StoreView.stateHash`.
  public var stateHash: UInt64 { contents.stateHash }
  /// Of all versions of keys that are kept, and of nothing else.
  public var keyHash: UInt64 { contents.recordHash }
  public var statistics: StoreStatistics { contents.statistics }
  /// Versions that were dropped and still take memory, because somebody holds an older view that
  /// may read them.
  public var heldVersions: Int { severance.count }
  /// See `StoreView.addresses`.
  public var addresses: AddressLedger { contents.addresses }

  /// See `StoreView.read`.
  public func read(_ query: RangeQuery) throws(StoreRefusal) -> RangeResult {
    try contents.read(query)
  }

  /// Some keys as they are now, in this order; those that do not exist are left out.
  public func read(_ keys: [Bytes]) throws(StoreRefusal) -> RangeResult { try contents.read(keys) }

  /// See `StoreView.isScan`.
  public func isScan(_ query: RangeQuery) -> Bool { contents.isScan(query) }

  /// - Parameter user: to whom belongs what it leaves behind; nil: to nobody.
  mutating func execute(_ operation: Command.Operation, for user: String?) -> CommandResult {
    let next = contents.revision.next
    switch operation {
    case .put(let put):
      if let refusal = contents.refusal(of: put) { return result(.refused(refusal)) }
      let previous = write(put, at: next)
      contents.revision = next
      return result(.put(previous: previous))
    case .delete(let delete): return execute(delete, at: next)
    case .transaction(let transaction): return execute(transaction, at: next)
    case .compact(let revision): return compact(to: revision)
    case .raiseRevision(let revision): return raise(to: revision)
    case .session(let operation):
      return result(
        contents.sessions.apply(
          operation, fresh: contents.freshNumber, time: contents.appliedTime, for: user))
    case .lease(let operation): return execute(operation, at: next, for: user)
    case .putFor(var put, let timeToLive):
      guard contents.admits(put.origin) else {
        return result(.refused(.futureRevision(current: contents.revision)))
      }
      let isImplicit = level >= Level(4)
      let granted = grant(
        isImplicit ? put.lease : nil, timeToLive: timeToLive, for: user, isImplicit: isImplicit)
      guard case .lease(let lease) = granted else { return result(granted) }
      put.lease = lease.id
      return execute(.put(put), for: user)
    case .add(let addition): return execute(addition, at: next)
    case .release(let lock): return release(lock, at: next)
    case .service(let operation):
      return result(
        contents.services.apply(
          operation, at: contents.appliedIndex, time: contents.appliedTime))
    case .rights(let changes):
      return result(contents.rights.apply(changes, fresh: contents.freshNumber))
    case .settle(let name, let sentAgo): return settle(name, sentAgo: sentAgo, for: user)
    }
  }

  func result(_ outcome: CommandResult.Outcome) -> CommandResult {
    CommandResult(revision: contents.revision, outcome: outcome)
  }
}
