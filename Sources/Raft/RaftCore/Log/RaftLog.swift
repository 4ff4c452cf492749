internal import Determinism
public import RaftTypes

/// The in-memory Raft log. It has one slot per log index since the last compaction. Every slot
/// holds its entry's term and index, and recent slots also hold the entry's body. The log also
/// tracks the highest durable index.
///
/// Invariants: slots are consecutive from `base.index + 1`; their terms never decrease; `durable`
/// lies between `base.index` and `last.index`, and before the first corrupt entry.
public struct RaftLog: Hashable, Sendable {
  /// The position just before the first entry in the log. All entries up to and including this
  /// position have been compacted.
  public private(set) var base: LogPosition
  /// Slots from `base.index + 1` on.
  private var slots: LogSlots
  /// The log is on disk up to this index, bodies included.
  public private(set) var durable: LogIndex
  /// The indexes of corrupt slots that await repair, in ascending order.
  public private(set) var faulty: [LogIndex]
  /// The total size of all entries in bytes. `bytesHeld` counts only the entries that are in
  /// memory.
  public var bytes: Int { slots.weight }
  public var bytesHeld: Int { slots.residentWeight }

  private var durability: DurabilityTracker

  /// The last index whose entry body startup may have left on disk instead of loading it.
  package let unloadedThrough: LogIndex

  /// Creates the log from slots recovered from disk.
  public init(base: LogPosition, slots: [LogSlot] = []) {
    self.init(base: base, slots: slots, unloaded: [])
  }

  /// - Parameter unloaded: For each leading slot, its size if its body was left on disk, or else 0.
  init(base: LogPosition, slots: [LogSlot], unloaded: [UInt32]) {
    self.base = base
    self.slots = LogSlots(slots, unloaded: unloaded)
    unloadedThrough = unloaded.isEmpty ? .zero : base.index + unloaded.count
    faulty = slots.compactMap {
      if case .faulty(let position) = $0 { position.index } else { nil }
    }
    durability = DurabilityTracker(stored: base.index + slots.count)
    durable = base.index
    updateDurableIndex()
  }

  /// The position of the last entry, even if that entry is corrupt. Elections compare this position
  /// (§5.4.1).
  public var last: LogPosition { slots.last?.position ?? base }

  /// The position of the last durable entry.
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

  /// Returns the slot at `index`, or nil if the index was compacted or is past the end of the log.
  public func slot(at index: LogIndex) -> InMemoryLogSlot? {
    guard index > base.index, index <= last.index else { return nil }
    return slots[offset(of: index)]
  }

  /// The size of the entries after `index`, or nil if some of them were compacted.
  package func bytes(after index: LogIndex) -> Int? {
    guard index >= base.index else { return nil }
    return index < last.index ? slots.weight(of: offset(of: index.next)..<slots.count) : 0
  }

  /// The size of the entry at `index`, even if its body was evicted. `index` must be in the log.
  func weight(at index: LogIndex) -> Int {
    slots.weight(of: offset(of: index)..<offset(of: index) + 1)
  }

  /// Returns the entries from `first` to `through`, up to a total of `limit` bytes. The first entry
  /// is returned even if it exceeds the limit. The result ends before any entry whose body is not
  /// in memory. `first` must be after `base`.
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

  /// Returns the positions to read from disk: the consecutive evicted entries starting at `first`,
  /// as many as fit in one read but at least one. Returns an empty array if the entry at `first`
  /// was not evicted from memory.
  func onDisk(from first: LogIndex, _ limits: Limits) -> [LogPosition] {
    var positions: [LogPosition] = []
    var weight = 0
    while positions.count < limits.readBackEntries,
      case .onDisk(let position)? = slot(at: first + positions.count)
    {
      weight += self.weight(at: position.index)
      if weight > limits.readBackBytes, !positions.isEmpty { break }
      positions.append(position)
    }
    return positions
  }

  /// The bodies of all entries up to this index were evicted from memory. The exception is a
  /// corrupt entry that was repaired afterwards, which is in memory again.
  var evictedThrough: LogIndex { base.index + slots.evictedCount }

  /// Evicts entry bodies up to `index` from memory, oldest first, until `keep` bytes remain. One
  /// call evicts only a limited number. Only durable entries are evicted, so they can be read back
  /// from disk.
  mutating func evict(through index: LogIndex, keep: Int) {
    let end = min(index, durable)
    guard end > base.index else { return }
    slots.evict(before: offset(of: end) + 1, keep: keep, maxCount: Limits.maxEntriesFreedPerStep)
  }

  /// Appends entries and returns the write that makes them durable.
  public mutating func append(_ entries: [Entry]) -> LogWrite {
    precondition(
      entries.first?.index == last.index.next,
      "RaftLog: append of \(String(describing: entries.first?.position)) behind \(last)")
    for entry in entries { slots.append(InMemoryLogSlot.entry(entry)) }
    return durability.begin(.append(entries))
  }

  /// Truncates the log at the first entry's index and appends `entries`. Call this only if that
  /// entry conflicts with the existing log.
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

  /// Discards the corrupt, uncommitted entry at `index` and all later entries from memory. Their
  /// records stay on disk until new entries overwrite them. If the node restarts before then, it
  /// finds the corruption again.
  mutating func abandon(from index: LogIndex) {
    slots.truncate(to: offset(of: index))
    faulty.removeAll { $0 >= index }
    durability.invalidate(from: index)
    updateDurableIndex()
  }

  /// Replaces corrupt entries with these intact copies, and returns the write that makes the repair
  /// durable.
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

  /// Records that an entry that is only on disk cannot be read.
  mutating func markFaulty(_ position: LogPosition) {
    slots.markFaulty(at: offset(of: position.index))
    faulty.insert(position.index, at: faulty.prefix { $0 < position.index }.count)
    updateDurableIndex()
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
  public mutating func completed(_ completion: LogWriteCompletion) {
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

  /// Frees the memory of a limited number of compacted entries. Freeing them all at once would
  /// stall the node.
  mutating func freeDropped() { slots.freeDropped(Limits.maxEntriesFreedPerStep) }

  /// The number of dropped entries whose memory has not been freed yet.
  var unfreedCount: Int { slots.unfreedCount }

  /// The index to compact through in order to retain at most `keep` bytes before `index`.
  public func tailStart(before index: LogIndex, keep: Int) -> LogIndex {
    let end = min(index, last.index)
    guard end > base.index else { return end }
    return base.index + slots.start(before: offset(of: end) + 1, keep: keep)
  }

  /// Returns the highest index, at most `index`, whose entry has a term of at most `bound`. Used to
  /// skip conflicting entries when searching for the point where two logs match.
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
    for first in [faulty.first, durability.firstPendingRepair] {
      if let first { durable = min(durable, first.previous) }
    }
  }
}
