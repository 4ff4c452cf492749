package import BinaryCodec
internal import RaftTypes

/// Bounds the memory for the log at startup, which can be as large as the store. Commands beyond it
/// are read from disk again when they are applied.
package struct LogLoadLimit {
  /// The size of the newest entries, which are loaded.
  let bytes: Int
  /// Whether a command must be loaded however old it is.
  let isNeeded: (Bytes) -> Bool

  package init(bytes: Int, isNeeded: @escaping (Bytes) -> Bool) {
    (self.bytes, self.isNeeded) = (bytes, isNeeded)
  }
}

/// Rebuilds the in-memory log by applying records in order.
struct LogReplay: Equatable {
  /// The log position just before the first entry in `slots`. If `slots` is empty, this is the end
  /// of the log.
  private(set) var base: LogPosition
  private(set) var slots: [LogSlot]

  /// Parallel to a prefix of `slots`: the `Entry.weight` of each command whose payload was dropped
  /// to save memory, or zero if it was kept.
  private(set) var unloadedWeights: [UInt32] = []
  /// The total `Entry.weight` of the slots that `unloadedWeights` does not cover.
  private var loadedWeight = 0
  private var lastSkipped: LogIndex

  /// - Parameter lastSkipped: the index of the last entry that replay passed over without loading
  ///   it into memory, or zero if no entry was skipped.
  init(base: LogPosition, slots: [LogSlot] = [], lastSkipped: LogIndex = .zero) {
    self.base = base
    self.slots = slots
    self.lastSkipped = lastSkipped
  }

  var last: LogPosition { slots.last?.position ?? base }

  /// The log entry (intact or corrupt) at `index`, or nil if `index` is outside the log.
  func slot(at index: LogIndex) -> LogSlot? {
    guard let first = slots.first?.position.index, index >= first, index <= last.index else {
      return nil
    }
    return slots[index.distance(from: first)]
  }

  /// Applies one on-disk record to the in-memory log.
  /// - Parameter entries: the record's entries, or nil if its body is corrupt.
  /// - Returns: false if the record would leave a gap in the log.
  mutating func apply(_ header: RecordHeader, _ entries: [Entry]?) -> Bool {
    apply(
      isRepair: header.kind == .repair,
      first: LogPosition(term: header.term, index: header.first), last: header.last, entries)
  }

  /// Applies a record given its kind and entry range. Returns false if it would leave a gap in the
  /// log.
  mutating func apply(
    isRepair: Bool, first: LogPosition, last end: LogIndex, _ entries: [Entry]?
  ) -> Bool {
    guard first.index <= last.index.next else { return false }
    if isRepair { repair(entries ?? []) } else { append(first, through: end, entries) }
    return true
  }

  /// Skips an append record whose entries are not needed. Only valid before any entry has been
  /// applied.
  /// - Returns: false if the record does not continue the log.
  mutating func skip(_ header: RecordHeader) -> Bool {
    guard slots.isEmpty, header.first == base.index.next else { return false }
    base = LogPosition(term: header.term, index: header.last)
    lastSkipped = header.last
    return true
  }

  /// Drops the payloads of the oldest commands until the limit is met. The last entry keeps its
  /// own.
  mutating func unload(to limit: LogLoadLimit) {
    while loadedWeight > limit.bytes, unloadedWeights.count < slots.count - 1 {
      unloadedWeights.append(0)
      let offset = unloadedWeights.count - 1
      guard case .entry(let entry) = slots[offset] else { continue }
      loadedWeight -= entry.weight
      guard case .command(let command) = entry.payload, !limit.isNeeded(command) else { continue }
      unloadedWeights[offset] = UInt32(entry.weight)
      slots[offset] = .entry(
        Entry(position: entry.position, logTime: entry.logTime, payload: .command([])))
    }
  }

  /// Whether the entry at `index` was skipped during replay instead of being loaded into memory.
  func hasSkipped(_ index: LogIndex) -> Bool { index <= lastSkipped }

  private mutating func append(
    _ first: LogPosition, through end: LogIndex, _ entries: [Entry]?
  ) {
    let start = slots.first?.position.index ?? base.index.next
    if first.index <= start {
      (slots, unloadedWeights, loadedWeight) = ([], [], 0)
      base = LogPosition(term: base.term, index: first.index.previous)
    } else {
      let kept = first.index.distance(from: start)
      unloadedWeights.removeLast(max(0, unloadedWeights.count - kept))
      for case .entry(let entry) in slots[kept...] { loadedWeight -= entry.weight }
      loadedWeight = kept == unloadedWeights.count ? 0 : loadedWeight
      slots.removeLast(slots.count - kept)
    }
    if let entries {
      slots.append(contentsOf: entries.map(LogSlot.entry))
      for entry in entries { loadedWeight += entry.weight }
    } else {
      for index in first.index.number...end.number {
        slots.append(.faulty(LogPosition(term: first.term, index: LogIndex(index))))
      }
    }
  }

  private mutating func repair(_ entries: [Entry]) {
    for entry in entries {
      guard case .faulty(entry.position) = slot(at: entry.index),
        let first = slots.first?.position.index
      else { continue }
      slots[entry.index.distance(from: first)] = .entry(entry)
      if entry.index.distance(from: first) >= unloadedWeights.count { loadedWeight += entry.weight }
    }
  }
}
