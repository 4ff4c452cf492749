internal import ClientProtocol
internal import Determinism
internal import KeyValueStore

/// Relieves a leader that approaches its memory limit. It first rejects a user who alone fills the
/// memory, then compacts the oldest history, and only then rejects all writes (decision 16).
struct MemoryShortage: Sendable {
  private let retention: HistoryRetentionLimit
  /// Finds the newest revision that is old enough to be compacted early.
  private var recent = CompactionScheduler(HistoryRetentionLimit(age: Limits.protectedHistory))
  private var used = 0
  private var limit = 0

  /// Whether the writes of each user are counted, because several share the history.
  private(set) var isCounting = false
  /// The bytes that each user has recently written.
  private var written = SortedMap<String, Int>()
  private var total = 0
  /// Whether there is enough history to end a shortage.
  private var hasHistory = false
  private var hasRejectedLightUser = false

  /// The latest early compaction, for as long as the history is shorter than `history.keep`.
  private var shortened: (revision: Revision, at: Instant)?
  private var isFreeing = false
  private var nextAttempt = Instant(nanoseconds: 0)
  /// The store's size at which the next early compaction is due. The allocator may keep freed
  /// memory for reuse, and compacting again would then only shorten the history.
  private var nextCompactionStoreSize = 0

  init(_ retention: HistoryRetentionLimit) { self.retention = retention }

  private func percent(_ share: Int) -> Int { limit / 100 * share }
  private var isBounded: Bool { retention.age != nil || retention.revisions != nil }
  /// Whether the memory is so short that a heavy user is rejected.
  var isTight: Bool { isCounting && hasHistory && used >= percent(Limits.heavyUserPercent) }

  mutating func measured(_ use: MemoryUse, _ store: Store) {
    (used, limit) = (use.bytes, use.limit)
    isCounting = use.isHigh && isBounded && store.hasSeveralUsers
    hasHistory =
      store.statistics.historyMemory >= percent(Limits.shortagePercent - Limits.relievedPercent)
    if !isCounting { (written, total, hasRejectedLightUser) = (SortedMap(), 0, false) }
    if !use.isHigh { nextCompactionStoreSize = 0 }
  }

  // MARK: Users

  private func isHeavy(_ bytes: Int) -> Bool {
    bytes >= limit / Limits.significantWritesDivisor && bytes > total / 4 * 3
  }

  func rejects(_ caller: Caller?) -> Bool { isTight && isHeavy(written[caller?.name ?? ""] ?? 0) }

  /// Counts a write that adds data.
  mutating func count(_ bytes: Int, from caller: Caller?, isRejected: Bool) {
    // A heavy user's retries must not push the others' writes out of the count.
    guard isCounting, !isRejected || !rejects(caller) else { return }
    let (name, cost) = (caller?.name ?? "", bytes + Limits.perWriteOverheadBytes)
    let own = (written[name] ?? 0) + cost
    (written[name], total) = (own, total + cost)
    // A fast writer could otherwise pass both thresholds between two measurements.
    if !isRejected { used += cost }
    if isRejected, own <= total / 2 { hasRejectedLightUser = true }
    guard total > limit / Limits.recentWritesDivisor else { return }
    written.updateAll { _, bytes in bytes /= 2 }
    total /= 2
  }

  /// Whether anybody but the heaviest user needs the memory.
  private var isMemoryNeededByOtherUsers: Bool {
    !isCounting || hasRejectedLightUser
      || total - (written.values.max() ?? 0) >= limit / Limits.significantWritesDivisor
  }

  // MARK: History

  /// Call this at each step, on every node.
  mutating func observe(revision: Revision, oldest: Revision, at now: Instant) {
    recent.record(revision, at: now)
    guard let last = shortened else { return }
    let hasAged = retention.age.map { now >= last.at + $0 } ?? false
    if hasAged || oldest > last.revision { shortened = nil }
  }

  var isShort: Bool { limit > 0 && used >= percent(Limits.shortagePercent - 1) && isBounded }

  /// The revision to which the leader should compact now, to end the shortage.
  /// - Parameter isFull: Whether the leader already rejects writes.
  mutating func compaction(of store: Store, isFull: Bool, at now: Instant) -> Revision? {
    guard isFull || used >= percent(Limits.shortagePercent), now >= nextAttempt else { return nil }
    // The measurement does not yet show what earlier compactions free.
    guard !store.hasHistoryToFree, store.heldVersions == 0 else { return nil }
    nextAttempt = now + Limits.shortagePause
    guard !exchange(&isFreeing, with: false) else { return nil }
    let size = store.statistics.estimatedMemory
    let bytes = used - percent(Limits.shortagePercent - 1)...used - percent(Limits.relievedPercent)
    guard isMemoryNeededByOtherUsers, isFull || size >= nextCompactionStoreSize,
      let last = recent.expired(at: now),
      let revision = store.compaction(freeing: bytes, through: last)
    else { return nil }
    (isFreeing, hasRejectedLightUser, nextCompactionStoreSize) = (
      true, false, size - bytes.upperBound / 2
    )
    shortened = (revision, now)
    return revision
  }

  func conditions(_ store: Store, isLeader: Bool) -> [NodeCondition] {
    var found: [NodeCondition] = []
    if isLeader, isTight, written.values.contains(where: isHeavy) {
      let message = "rejects the writes of a user who fills its memory.limit, to keep the history"
      found.append(NodeCondition(.budgetExhausted, message))
    }
    guard let shortened, store.oldestRevision == shortened.revision else { return found }
    let statistics = store.statistics
    let (all, history) = (statistics.estimatedMemory >> 20, statistics.historyMemory >> 20)
    let message =
      "keeps history only from revision \(shortened.revision.number), less than history.keep, to "
      + "stay below its memory.limit of \(limit >> 20) MiB: current values take \(all - history) "
      + "MiB, and overwritten or deleted ones \(history) MiB"
    return found + [NodeCondition(.historyShortened, message)]
  }
}

/// The memory that counts against a node's `memory.limit`, and that limit.
package struct MemoryUse: Hashable, Sendable {
  let bytes: Int
  let limit: Int

  package init(bytes: Int, limit: Int) { (self.bytes, self.limit) = (bytes, limit) }

  /// Whether memory use is high enough that every measurement is sent to the replica.
  package var isHigh: Bool { bytes >= limit / 100 * Limits.highMemoryPercent }
}
