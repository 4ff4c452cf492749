internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftTypes

/// All watches of this node's clients.
struct WatchTable: Sendable {
  private var watches = ChunkedMap<UInt64, Watch>()
  /// Those that wait.
  private var index = WatchIndex()
  /// Watches by the slice of time in which their alarm falls; one that has changed since is put
  /// into its new slice when the old one passes.
  private var slices = SortedMap<UInt64, [UInt64]>()
  private static let slice: UInt64 = 50_000_000
  /// Those that wait have heard of everything up to here.
  var seen = Revision(0)

  var count: Int { watches.count }
  var isAnyWaiting: Bool { index.count > 0 }

  subscript(tag: UInt64) -> Watch? { watches[tag] }

  mutating func add(_ watch: Watch, _ tag: UInt64) {
    watches[tag] = watch
    schedule(tag, at: watch.alarm)
  }

  /// Changes a watch, and keeps the index in step with it.
  mutating func update(_ tag: UInt64, _ change: (inout Watch) -> Void) {
    guard var watch = watches[tag] else { return }
    let was = watch.stage
    change(&watch)
    watches[tag] = watch
    if was == .waiting, watch.stage != .waiting { index.remove(watch.query.range, tag) }
    if was != .waiting, watch.stage == .waiting { index.insert(watch.query.range, tag) }
  }

  mutating func remove(_ tag: UInt64) {
    guard let watch = watches.remove(tag) else { return }
    if watch.stage == .waiting { index.remove(watch.query.range, tag) }
    if watch.stage == .late { late.removeAll { $0 == tag } }
  }

  func tags(waitingFor key: Bytes) -> [UInt64] { index.tags(for: key) }

  /// Those that were told everything up to `seen` need not look at it again. Whoever waits for the
  /// first word, because this node's state is not sound yet, is still to be told the past.
  mutating func skip(_ tag: UInt64) {
    guard let watch = watches[tag], watch.hasBegun, watch.position.revision < seen,
      watch.position.key == nil
    else { return }
    let seen = seen
    watches.update(tag) { $0.position = WatchPosition(seen) }
  }

  /// Those that wait for this node to catch up.
  private(set) var late: [UInt64] = []

  mutating func isLate(_ tag: UInt64) {
    update(tag) { $0.stage = .late }
    late.append(tag)
  }

  mutating func takeLate(_ applied: LogIndex) -> [UInt64] {
    let isDue = { [watches] (tag: UInt64) in watches[tag].map { $0.minIndex <= applied } ?? true }
    let due = late.filter(isDue)
    if !due.isEmpty { late.removeAll(where: isDue) }
    return due
  }

  /// Those that can be answered: they have asked, and nobody looks anything up for them.
  var listening: [UInt64] { waiting + late }
  private var isAnyListening: Bool { isAnyWaiting || !late.isEmpty }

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

  // MARK: Alarms

  private mutating func schedule(_ tag: UInt64, at instant: Instant) {
    guard instant < .distantFuture else { return }
    let slice = instant.nanoseconds / Self.slice
    if slices.update(slice, { $0.append(tag) }) == nil { slices[slice] = [tag] }
  }

  /// When this node is out of touch for too long to tell anybody anything; nil: it has a leader.
  var silentFrom: Instant? {
    didSet { if silentFrom == nil { hasAnnouncedSilence = false } }
  }
  private var hasAnnouncedSilence = false

  /// True once for each outage: watches that ask later are told when they do.
  mutating func isSilenceDue(at now: Instant) -> Bool {
    guard let silentFrom, silentFrom <= now, !hasAnnouncedSilence else { return false }
    hasAnnouncedSilence = true
    return true
  }

  /// Nothing ends or rings before this instant.
  var nextDeadline: Instant {
    min(
      nextSlice,
      isAnyListening && !hasAnnouncedSilence ? silentFrom ?? .distantFuture : .distantFuture)
  }

  private var nextSlice: Instant {
    slices.keys.first.map { Instant(nanoseconds: ($0 + 1) * Self.slice) } ?? .distantFuture
  }

  /// Has one ring again that has just rung.
  mutating func wind(_ tag: UInt64, for instant: Instant) {
    guard watches[tag] != nil else { return }
    update(tag) { $0.alarm = min(instant, $0.end) }
    if let alarm = watches[tag]?.alarm { schedule(tag, at: alarm) }
  }

  /// The watches whose alarm has passed. It rings once, unless somebody winds it again.
  mutating func ringing(at now: Instant) -> [UInt64] {
    var ringing: [UInt64] = []
    while now >= nextSlice, let first = slices.keys.first {
      for tag in slices.remove(first) ?? [] {
        guard let watch = watches[tag] else { continue }
        if watch.alarm <= now { ringing.append(tag) } else { schedule(tag, at: watch.alarm) }
      }
    }
    return ringing
  }
}
