internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftTypes

/// All watches of this node's clients.
struct WatchTable: Sendable {
  private var watches = ChunkedMap<UInt64, Watch>()
  /// The watches in the `waiting` stage.
  private var index = WatchIndex()
  /// Watches bucketed by deadline. A watch whose deadline changed is moved when its old bucket
  /// expires.
  private var buckets = SortedMap<UInt64, [UInt64]>()
  private static let bucketWidth: UInt64 = 50_000_000
  /// Waiting watches have been sent all matching events up to this revision.
  var notifiedRevision = Revision(0)

  var count: Int { watches.count }
  var isAnyWaiting: Bool { index.count > 0 }

  subscript(tag: UInt64) -> Watch? { watches[tag] }

  mutating func add(_ watch: Watch, _ tag: UInt64) {
    watches[tag] = watch
    schedule(tag, at: watch.nextDeadline)
  }

  /// Mutates a watch, and updates `index` if the watch enters or leaves the `waiting` stage.
  mutating func update(_ tag: UInt64, _ change: (inout Watch) -> Void) {
    guard var watch = watches[tag] else { return }
    let oldStage = watch.stage
    change(&watch)
    watches[tag] = watch
    if oldStage == .waiting, watch.stage != .waiting { index.remove(watch.query.range, tag) }
    if oldStage != .waiting, watch.stage == .waiting { index.insert(watch.query.range, tag) }
  }

  mutating func remove(_ tag: UInt64) {
    guard let watch = watches.remove(tag) else { return }
    if watch.stage == .waiting { index.remove(watch.query.range, tag) }
    if watch.stage == .awaitingIndex { awaitingIndex.removeAll { $0 == tag } }
  }

  func tags(waitingFor key: Bytes) -> [UInt64] { index.tags(for: key) }

  /// Advances a caught-up watch to `notifiedRevision`. If the watch could not start yet because
  /// this node's store was invalid, its position is left unchanged.
  mutating func advanceToNotifiedRevision(_ tag: UInt64) {
    guard let watch = watches[tag], watch.hasStarted, watch.position.revision < notifiedRevision,
      watch.position.key == nil
    else { return }
    let notifiedRevision = notifiedRevision
    watches.update(tag) { $0.position = WatchPosition(notifiedRevision) }
  }

  /// The watches that are waiting for this node to catch up.
  private(set) var awaitingIndex: [UInt64] = []

  mutating func markAwaitingIndex(_ tag: UInt64) {
    update(tag) { $0.stage = .awaitingIndex }
    awaitingIndex.append(tag)
  }

  mutating func takeReady(_ applied: LogIndex) -> [UInt64] {
    let isDue = { [watches] (tag: UInt64) in watches[tag].map { $0.minIndex <= applied } ?? true }
    let due = awaitingIndex.filter(isDue)
    if !due.isEmpty { awaitingIndex.removeAll(where: isDue) }
    return due
  }

  /// The watches with an outstanding client request and no search in progress.
  var listening: [UInt64] { waiting + awaitingIndex }
  private var isAnyListening: Bool { isAnyWaiting || !awaitingIndex.isEmpty }

  var all: [UInt64] {
    var tags: [UInt64] = []
    watches.visit { tag, _ in
      tags.append(tag)
      return true
    }
    return tags
  }

  var waiting: [UInt64] {
    var tags: [UInt64] = []
    watches.visit { tag, watch in
      if watch.stage == .waiting { tags.append(tag) }
      return true
    }
    return tags
  }

  // MARK: Deadlines

  private mutating func schedule(_ tag: UInt64, at instant: Instant) {
    guard instant < .distantFuture else { return }
    let bucket = instant.nanoseconds / Self.bucketWidth
    if buckets.update(bucket, { $0.append(tag) }) == nil { buckets[bucket] = [tag] }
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
      nextBucketEnd,
      isAnyListening && !hasReportedOutage ? leaderlessDeadline ?? .distantFuture : .distantFuture)
  }

  private var nextBucketEnd: Instant {
    buckets.keys.first.map { Instant(nanoseconds: ($0 + 1) * Self.bucketWidth) } ?? .distantFuture
  }

  /// Sets a new deadline for a watch whose deadline has just fired.
  mutating func reschedule(_ tag: UInt64, for instant: Instant) {
    guard watches[tag] != nil else { return }
    update(tag) { $0.nextDeadline = min(instant, $0.end) }
    if let deadline = watches[tag]?.nextDeadline { schedule(tag, at: deadline) }
  }

  /// Returns the watches whose deadline has passed. Each fires once unless rescheduled.
  mutating func expired(at now: Instant) -> [UInt64] {
    var expired: [UInt64] = []
    while now >= nextBucketEnd, let first = buckets.keys.first {
      for tag in buckets.remove(first) ?? [] {
        guard let watch = watches[tag] else { continue }
        if watch.nextDeadline <= now {
          expired.append(tag)
        } else {
          schedule(tag, at: watch.nextDeadline)
        }
      }
    }
    return expired
  }
}
