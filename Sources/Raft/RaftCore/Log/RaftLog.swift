internal import Determinism
public import RaftTypes

/// The log as consensus sees it: every position after the last compaction, the newest bodies, and
/// how much of it is durable.
///
/// Invariants: slots are consecutive from `base.index + 1`; terms never fall along them; `durable`
/// lies between `base.index` and `last.index` and never beyond the first faulty slot.
public struct RaftLog: Hashable, Sendable {
  /// The position just before the first slot: nothing at or before it is kept.
  public private(set) var base: LogPosition
  /// Slots from `base.index + 1` on.
  private var slots: LogSlots
  /// The log is on disk up to this index, bodies included.
  public private(set) var durable: LogIndex
  /// The indexes of corrupt slots that await repair, in ascending order.
  public private(set) var faulty: [LogIndex]
  /// The total size of all entries, and of those whose bodies are in memory.
  public var bytes: Int { slots.weight }
  public var bytesHeld: Int { slots.residentWeight }

  private var durability: DurabilityTracker

  /// Creates the log from slots recovered from disk.
  public init(base: LogPosition, slots: [LogSlot] = []) {
    self.base = base
    self.slots = LogSlots(slots)
    faulty = slots.compactMap {
      if case .faulty(let position) = $0 { position.index } else { nil }
    }
    durability = DurabilityTracker(stored: base.index + slots.count)
    durable = base.index
    updateDurableIndex()
  }

  /// The last position, including corrupt slots. Elections compare this position (§5.4.1).
  public var last: LogPosition { slots.last?.position ?? base }

  /// The durable end with its term.
  public var durableEnd: LogPosition {
    LogPosition(term: term(at: durable) ?? base.term, index: durable)
  }

  /// The term of the entry at `index`; nil when it lies beyond the end or before the base.
  public func term(at index: LogIndex) -> Term? {
    if index == base.index { return base.term }
    guard index > base.index, index <= last.index else { return nil }
    return slots[offset(of: index)].position.term
  }

  /// Whether the log holds exactly this position.
  public func holds(_ position: LogPosition) -> Bool { term(at: position.index) == position.term }

  /// The slot at `index`, nil outside the kept part.
  public func slot(at index: LogIndex) -> InMemoryLogSlot? {
    guard index > base.index, index <= last.index else { return nil }
    return slots[offset(of: index)]
  }

  /// The size of the entry at `index`, even if its body was evicted. `index` must be in the log.
  func weight(at index: LogIndex) -> Int {
    slots.weight(of: offset(of: index)..<offset(of: index) + 1)
  }

  /// Returns entries from `first` to `through`, up to `limit` bytes but at least one. Stops at a
  /// slot whose body is not in memory. `first` must be after the base.
  public func entries(from first: LogIndex, through: LogIndex, limit: Int) -> [Entry] {
    precondition(first > base.index, "RaftLog: \(first) was compacted (base \(base))")
    let end = min(through, last.index)
    guard first <= end else { return [] }
    var taken: [Entry] = []
    var weight = 0
    for slotOffset in offset(of: first)...offset(of: end) {
      guard case .entry(let entry) = slots[slotOffset] else { break }
      weight += entry.weight
      if weight > limit, !taken.isEmpty { break }
      taken.append(entry)
    }
    return taken
  }

  /// The consecutive evicted positions from `first`, up to the limits of one log read but at least
  /// one. Empty if `first` is not evicted.
  func onDisk(from first: LogIndex, _ limits: Limits) -> [LogPosition] {
    var positions: [LogPosition] = []
    var weight = 0
    while positions.count < limits.recallEntries,
      case .onDisk(let position)? = slot(at: first + positions.count)
    {
      weight += self.weight(at: position.index)
      if weight > limits.recallBytes, !positions.isEmpty { break }
      positions.append(position)
    }
    return positions
  }

  /// Bodies up to this index were evicted from memory, unless they were repaired later.
  var evictedThrough: LogIndex { base.index + slots.evictedCount }

  /// Evicts a bounded number of the oldest bodies, up to `index`, until `keep` bytes remain. Only
  /// durable bodies are evicted, so they can be read back.
  mutating func evict(through index: LogIndex, keep: Int) {
    let end = min(index, durable)
    guard end > base.index else { return }
    slots.evict(before: offset(of: end) + 1, keep: keep, maxCount: Limits.freedEachStep)
  }

  /// Appends entries and returns the write that makes them durable.
  public mutating func append(_ entries: [Entry]) -> LogWrite {
    precondition(
      entries.first?.index == last.index.next,
      "RaftLog: append of \(String(describing: entries.first?.position)) behind \(last)")
    for entry in entries { slots.append(InMemoryLogSlot.entry(entry)) }
    return durability.begin(.append(entries))
  }

  /// Removes everything from the first entry's index on, then appends. Only for entries that
  /// conflict.
  public mutating func replace(with entries: [Entry]) -> LogWrite {
    guard let first = entries.first, first.index > base.index, first.index <= last.index else {
      preconditionFailure("RaftLog: nothing to replace within \(base)...\(last)")
    }
    slots.truncate(to: offset(of: first.index))
    faulty.removeAll { $0 >= first.index }
    durability.invalidate(from: first.index)
    updateDurableIndex()
    return append(entries)
  }

  /// Gives up everything from `index` on, because it was never committed. It stays on disk until an
  /// entry replaces it, and a restart before that finds it damaged again.
  mutating func abandon(from index: LogIndex) {
    slots.truncate(to: offset(of: index))
    faulty.removeAll { $0 >= index }
    durability.invalidate(from: index)
    updateDurableIndex()
  }

  /// Repairs corrupt slots with the given entries.
  public mutating func fill(_ entries: [Entry]) -> LogWrite {
    for entry in entries {
      let slotOffset = offset(of: entry.index)
      precondition(
        slots[slotOffset] == .faulty(entry.position), "RaftLog: \(entry.position) is not faulty")
      slots.fill(entry, at: slotOffset)
      faulty.removeAll { $0 == entry.index }
    }
    return durability.begin(.fill(entries))
  }

  /// Discards the whole log, which begins again after `snapshot`.
  public mutating func reset(to snapshot: SnapshotDescriptor) -> LogWrite {
    base = snapshot.position
    slots.removeFirst(slots.count)
    faulty = []
    let write = durability.begin(.reset(snapshot))
    updateDurableIndex()
    return write
  }

  /// Records that a write and all earlier writes are durable.
  public mutating func completed(_ completion: LogCompletion) {
    durability.complete(completion)
    updateDurableIndex()
  }

  /// Whether any log write is still in flight.
  public var isWriting: Bool { durability.isWriting }

  /// Drops all entries up to `index`, which must be in the log. `freeDropped` frees the memory
  /// later.
  public mutating func compact(through index: LogIndex) {
    guard index > base.index, let term = term(at: index) else { return }
    slots.removeFirst(offset(of: index) + 1)
    base = LogPosition(term: term, index: index)
    faulty.removeAll { $0 <= index }
    durability.compact(through: index)
    updateDurableIndex()
  }

  /// Frees the memory of a bounded number of dropped entries; to free all at once would take too
  /// long.
  mutating func freeDropped() { slots.freeDropped(Limits.freedEachStep) }

  /// Dropped entries whose memory is not freed yet.
  var unfreedCount: Int { slots.unfreedCount }

  /// The index to compact through in order to retain at most `keep` bytes before `index`.
  public func tailStart(before index: LogIndex, keep: Int) -> LogIndex {
    let end = min(index, last.index)
    guard end > base.index else { return end }
    return base.index + slots.start(before: offset(of: end) + 1, keep: keep)
  }

  /// The last index of `term` or of an earlier one, at or before `index`: how far a log of that
  /// term can match.
  public func lastIndex(atMost index: LogIndex, term bound: Term) -> LogIndex {
    var candidate = min(index, last.index)
    while candidate > base.index, let term = term(at: candidate), term > bound {
      candidate = candidate.previous
    }
    return candidate
  }

  private func offset(of index: LogIndex) -> Int { index.distance(from: base.index) - 1 }

  private mutating func updateDurableIndex() {
    durable = durability.stored
    for first in [faulty.first, durability.firstFilling] {
      if let first { durable = min(durable, first.previous) }
    }
  }
}
