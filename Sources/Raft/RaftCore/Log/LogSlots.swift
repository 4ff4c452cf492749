internal import Determinism
internal import RaftTypes

/// The in-memory log, with one slot per log index and running totals of the entries' sizes
/// (`Entry.weight`). A snapshot may drop half a million slots at once, and the node must not stall
/// to sum their sizes or free their memory.
///
/// Invariants: each slot's `total` is the cumulative size up to and including that slot. The first
/// `evictedCount` slots have no entry body in memory, unless a corrupt entry among them was
/// repaired later, or recovery had to load it.
struct LogSlots: Sendable {
  private struct SlotWithCumulativeSize: Sendable {
    var slot: InMemoryLogSlot
    var total: Int

    /// Evicts the entry's body from memory and returns the cumulative log size through this slot.
    mutating func evict() -> Int {
      if case .entry(let entry) = slot { slot = .onDisk(entry.position) }
      return total
    }
  }

  private var slots = ChunkedQueue<SlotWithCumulativeSize>()
  /// `droppedWeight` is the total size of all entries removed from the front of the log.
  /// `appendedWeight` is that size plus the size of the entries still in the log.
  private var droppedWeight = 0
  private var appendedWeight = 0
  /// `evictedCount` is the number of slots at the front of the log whose bodies were evicted from
  /// memory. `evictedWeight` is the total size of those entries plus `droppedWeight`.
  private(set) var evictedCount = 0
  private var evictedWeight = 0

  /// - Parameter unloaded: For each leading slot, its size if its body was left on disk, or else 0.
  init(_ slots: [LogSlot], unloaded: [UInt32] = []) {
    for (slot, weight) in zip(slots, unloaded) {
      appendedWeight += Int(weight)
      append(weight == 0 ? InMemoryLogSlot(slot) : .onDisk(slot.position))
    }
    (evictedCount, evictedWeight) = (count, appendedWeight)
    for slot in slots.dropFirst(count) { append(InMemoryLogSlot(slot)) }
  }

  var count: Int { slots.count }
  var last: InMemoryLogSlot? { slots.last?.slot }
  /// The size of all slots in bytes, including evicted bodies.
  var weight: Int { appendedWeight - droppedWeight }
  /// The size of the bodies held in memory, in bytes.
  var residentWeight: Int { appendedWeight - evictedWeight }
  /// The number of entries that were removed from the front of the log but whose memory has not
  /// been freed yet.
  var unfreedCount: Int { slots.waiting }

  subscript(offset: Int) -> InMemoryLogSlot { slots[offset].slot }

  /// The size in bytes of the slots in `range`.
  func weight(of range: Range<Int>) -> Int {
    guard !range.isEmpty else { return 0 }
    let before = range.lowerBound == 0 ? droppedWeight : slots[range.lowerBound - 1].total
    return slots[range.upperBound - 1].total - before
  }

  mutating func append(_ slot: InMemoryLogSlot) {
    appendedWeight += Self.weight(slot)
    slots.append(SlotWithCumulativeSize(slot: slot, total: appendedWeight))
  }

  /// Replaces the corrupt entry at `offset` with the intact `entry`. Takes linear time, because the
  /// running size totals of all later entries change.
  mutating func fill(_ entry: Entry, at offset: Int) {
    let addedWeight = entry.weight - Self.weight(slots[offset].slot)
    slots[offset].slot = .entry(entry)
    for index in offset..<count { slots[index].total += addedWeight }
    appendedWeight += addedWeight
    if offset < evictedCount { evictedWeight += addedWeight }
  }

  mutating func markFaulty(at offset: Int) { slots[offset].slot = .faulty(self[offset].position) }

  /// Drops the first `count` slots.
  mutating func removeFirst(_ count: Int) {
    guard count > 0 else { return }
    droppedWeight = slots[count - 1].total
    slots.removeFirst(count)
    evictedCount = max(0, evictedCount - count)
    evictedWeight = max(evictedWeight, droppedWeight)
  }

  /// Keeps the first `count` slots.
  mutating func truncate(to count: Int) {
    slots.truncate(to: count)
    appendedWeight = slots.last?.total ?? droppedWeight
    evictedCount = min(evictedCount, count)
    evictedWeight = min(evictedWeight, appendedWeight)
  }

  /// Evicts entry bodies from memory, oldest first, until at most `keep` bytes remain. Stops early
  /// at offset `end` or after `maxCount` entries.
  mutating func evict(before end: Int, keep: Int, maxCount: Int) {
    let stop = min(end, evictedCount + maxCount)
    while evictedCount < stop, residentWeight > keep {
      evictedWeight = slots[evictedCount].evict()
      evictedCount += 1
    }
  }

  /// Frees the memory of at most `count` entries that `removeFirst` removed earlier.
  mutating func freeDropped(_ count: Int) { slots.letGo(count) }

  /// The smallest offset such that the slots from there to `end` total at most `keep` bytes.
  func start(before end: Int, keep: Int) -> Int {
    var (low, high) = (0, end)
    while low < high {
      let middle = (low + high) / 2
      if weight(of: middle..<end) <= keep { high = middle } else { low = middle + 1 }
    }
    return low
  }

  private static func weight(_ slot: InMemoryLogSlot) -> Int {
    if case .entry(let entry) = slot { entry.weight } else { 0 }
  }
}

// Equality ignores entries that were already removed from the front of the log.
extension LogSlots: Hashable {
  static func == (a: LogSlots, b: LogSlots) -> Bool {
    a.count == b.count && (0..<a.count).allSatisfy { a[$0] == b[$0] }
  }

  func hash(into hasher: inout Hasher) {
    hasher.combine(count)
    for offset in 0..<count { hasher.combine(self[offset]) }
  }
}
