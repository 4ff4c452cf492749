internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftTypes

/// All watches of this node's clients.
struct WatchTable: Sendable {
  /// A watch in a queue that is ordered by `due`.
  private struct QueueKey<Due: Comparable & Sendable>: Comparable, Sendable {
    let due: Due
    let tag: UInt64

    static func < (a: Self, b: Self) -> Bool { (a.due, a.tag) < (b.due, b.tag) }
  }

  private var watches = ChunkedMap<UInt64, Watch>()
  /// Contains every watch in the `waiting` stage. A watch that leaves the stage stays until a
  /// change matches it, so a fast client causes no index updates and a stalled one is visited once.
  private var index = WatchIndex()
  /// The watches that are waiting for this node to catch up.
  private var awaitingIndex = ChunkedMap<QueueKey<LogIndex>, Void>()
  /// A watch whose deadline was postponed is moved when its old timer expires.
  private var timers = ChunkedMap<QueueKey<Instant>, Void>()
  /// The pass in progress, and the one that collects the changes applied meanwhile.
  private var pass: WatchWakeupPass?
  private var nextPass = WatchWakeupPass()
  /// Waiting watches have been sent all matching events up to this revision.
  var notifiedRevision = Revision(0)

  var count: Int { watches.count }

  subscript(tag: UInt64) -> Watch? { watches[tag] }

  mutating func add(_ watch: Watch, _ tag: UInt64) {
    watches[tag] = watch
    schedule(tag, at: watch.nextDeadline)
  }

  /// Mutates a watch, and indexes or queues it as its new stage requires.
  mutating func update(_ tag: UInt64, _ change: (inout Watch) -> Void) {
    watches.update(tag) { watch in
      let wasAwaiting = watch.stage == .awaitingIndex
      change(&watch)
      if wasAwaiting != (watch.stage == .awaitingIndex) {
        awaitingIndex[QueueKey(due: watch.minIndex, tag: tag)] = wasAwaiting ? nil : ()
      }
      guard watch.stage == .waiting, !watch.isIndexed else { return }
      watch.isIndexed = true
      index.insert(watch.query.range, tag)
    }
  }

  mutating func remove(_ tag: UInt64) {
    guard let watch = watches.remove(tag) else { return }
    if watch.isIndexed { index.remove(watch.query.range, tag) }
    if let timer = watch.timer { timers.remove(QueueKey(due: timer, tag: tag)) }
    awaitingIndex.remove(QueueKey(due: watch.minIndex, tag: tag))
  }

  /// Returns up to `limit` tags in ascending order.
  func tags(from first: UInt64, limit: Int) -> [UInt64] {
    var tags: [UInt64] = []
    watches.visit(from: first) { tag, _ in
      tags.append(tag)
      return tags.count < limit
    }
    return tags
  }

  /// Returns a watch in the `awaitingIndex` stage whose index has been applied.
  func firstReady(_ applied: LogIndex) -> UInt64? {
    awaitingIndex.firstKey.flatMap { $0.due <= applied ? $0.tag : nil }
  }

  // MARK: Changes

  /// Whether some changes have not been matched against the waiting watches.
  var hasWakeups: Bool { pass != nil || !nextPass.isFinished }

  /// Records the store's changes since the last call.
  mutating func recordChanges(in store: inout Store) {
    if index.count > 0, store.revision > nextPass.revision {
      let limit = min(index.count, Limits.watchKeyLookups)
      let keys = store.changedKeys(
        after: nextPass.revision, most: max(limit, Limits.inlineWatchSearch))
      nextPass.add(keys, matching: index)
    }
    nextPass.revision = store.revision
    if !hasWakeups { notifiedRevision = store.revision }
  }

  /// Makes every waiting watch search the history from its own position.
  mutating func wakeAll() {
    (pass, notifiedRevision) = (nil, Revision(0))
    nextPass.add(nil, matching: index)
  }

  /// Returns the next waiting watches that may have events. The caller must serve all of them
  /// before it uses the table for anything else, because `notifiedRevision` may be past the events.
  mutating func takeWakeups(budget: inout Int) -> [UInt64] {
    if pass == nil {
      let revision = nextPass.revision
      (pass, nextPass) = (nextPass, WatchWakeupPass())
      nextPass.revision = revision
    }
    let matches = pass?.advance(in: index, budget: &budget) ?? []
    let tags = matches.filter { !unindexUnlessWaiting($0) }
    for tag in tags { advanceToNotifiedRevision(tag) }
    if pass?.isFinished == true, let finished = pass.take() {
      notifiedRevision = nextPass.isFinished ? nextPass.revision : finished.revision
    }
    return tags
  }

  /// - Returns: Whether the watch was removed from the index.
  private mutating func unindexUnlessWaiting(_ tag: UInt64) -> Bool {
    watches.update(tag) { watch in
      guard watch.stage != .waiting else { return false }
      watch.isIndexed = false
      index.remove(watch.query.range, tag)
      return true
    } ?? true
  }

  /// Advances a caught-up watch to `notifiedRevision`. If the watch could not start yet because
  /// this node's store was invalid, its position is left unchanged.
  mutating func advanceToNotifiedRevision(_ tag: UInt64) {
    watches.update(tag) { [notifiedRevision] watch in
      guard watch.hasStarted, watch.position.revision < notifiedRevision, watch.position.key == nil
      else { return }
      watch.position = WatchPosition(notifiedRevision)
    }
  }

  // MARK: Deadlines

  private mutating func schedule(_ tag: UInt64, at instant: Instant) {
    guard instant < .distantFuture else { return }
    let tick = Limits.watchTimerResolution.nanoseconds
    let due = Instant(nanoseconds: (instant.nanoseconds / tick + 1) * tick)
    timers[QueueKey(due: due, tag: tag)] = ()
    watches.update(tag) { $0.timer = due }
  }

  /// When the lack of a leader starts to count as an outage. Nil while there is a leader.
  var leaderlessDeadline: Instant? {
    didSet { if leaderlessDeadline == nil { hasReportedOutage = false } }
  }
  private var hasReportedOutage = false

  /// Returns true once per outage, when `leaderlessDeadline` has passed without a leader. The
  /// caller then ends the watches whose clients are waiting. The other watches fail when their
  /// clients request the next notification.
  mutating func shouldReportOutage(at now: Instant) -> Bool {
    guard let leaderlessDeadline, leaderlessDeadline <= now, !hasReportedOutage else {
      return false
    }
    hasReportedOutage = true
    return true
  }

  /// The earliest watch deadline or outage deadline.
  var nextDeadline: Instant {
    min(
      timers.firstKey?.due ?? .distantFuture,
      count > 0 && !hasReportedOutage ? leaderlessDeadline ?? .distantFuture : .distantFuture)
  }

  /// Sets a new deadline for a watch whose deadline has just fired.
  mutating func reschedule(_ tag: UInt64, for instant: Instant) {
    guard watches[tag] != nil else { return }
    update(tag) { $0.nextDeadline = min(instant, $0.end) }
    if let deadline = watches[tag]?.nextDeadline { schedule(tag, at: deadline) }
  }

  /// Returns up to `limit` watches whose deadline has passed. Each fires once unless rescheduled.
  mutating func expired(at now: Instant, limit: Int) -> [UInt64] {
    var expired: [UInt64] = []
    for _ in 0..<limit {
      guard let timer = timers.firstKey, timer.due <= now else { break }
      timers.remove(timer)
      guard let deadline = watches[timer.tag]?.nextDeadline else { continue }
      if deadline <= now { expired.append(timer.tag) } else { schedule(timer.tag, at: deadline) }
    }
    return expired
  }
}
