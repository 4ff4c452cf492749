internal import Determinism
internal import RaftTypes

/// The in-memory log slots with running totals of their size (`Entry.weight`). A snapshot may drop
/// half a million slots, so neither summing nor freeing them may take long in one step.
///
/// Invariants: each `total` is the cumulative size up to and including that slot. The first
/// `evictedCount` slots have no bodies, unless they were repaired later.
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
  /// Cumulative sizes of all dropped slots and of all slots ever appended.
  private var droppedWeight = 0
  private var appendedWeight = 0
  /// The number of slots with evicted bodies, and the cumulative size of all evicted or dropped
  /// bodies.
  private(set) var evictedCount = 0
  private var evictedWeight = 0

  init(_ slots: [LogSlot]) {
    for slot in slots { append(InMemoryLogSlot(slot)) }
  }

  var count: Int { slots.count }
  var last: InMemoryLogSlot? { slots.last?.slot }
  /// The size of all slots in bytes, including evicted bodies.
  var weight: Int { appendedWeight - droppedWeight }
  /// The size of the bodies held in memory, in bytes.
  var residentWeight: Int { appendedWeight - evictedWeight }
  /// The number of dropped slots whose memory has not been freed yet.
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

  /// Restores the body of a corrupt slot. Takes linear time, because all later totals change.
  mutating func fill(_ entry: Entry, at offset: Int) {
    let addedWeight = entry.weight - Self.weight(slots[offset].slot)
    slots[offset].slot = .entry(entry)
    for index in offset..<count { slots[index].total += addedWeight }
    appendedWeight += addedWeight
    if offset < evictedCount { evictedWeight += addedWeight }
  }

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

  /// Evicts up to `maxCount` of the oldest bodies before `end`, until at most `keep` bytes remain
  /// in memory.
  mutating func evict(before end: Int, keep: Int, maxCount: Int) {
    let stop = min(end, evictedCount + maxCount)
    while evictedCount < stop, residentWeight > keep {
      evictedWeight = slots[evictedCount].evict()
      evictedCount += 1
    }
  }

  /// Frees the memory of some dropped slots.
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

// Dropped slots do not affect equality.
extension LogSlots: Hashable {
  static func == (a: LogSlots, b: LogSlots) -> Bool {
    a.count == b.count && (0..<a.count).allSatisfy { a[$0] == b[$0] }
  }

  func hash(into hasher: inout Hasher) {
    hasher.combine(count)
    for offset in 0..<count { hasher.combine(self[offset]) }
  }
}
