package import Determinism
package import RaftTypes

/// The state of reading evicted entries back from disk, for a follower or the state machine.
package enum LogReadCache: Hashable, Sendable {
  case none
  /// A read of this range is in flight.
  case requested(first: LogPosition, last: LogPosition)
  /// Consecutive entries that have been read and are ready for use.
  case here([Entry])
  /// The entry of this position could not be read.
  case lost(LogPosition, at: Instant)

  /// Whether `request` is the read currently in flight.
  func awaits(_ request: LogReadRequest) -> Bool {
    guard case .requested(let first, let last) = self else { return false }
    return request.positions.first == first && request.positions.last == last
  }

  /// Frees the cached entries once all of them have been sent.
  mutating func discard(before next: LogIndex) {
    if case .here(let entries) = self, let last = entries.last, last.index < next { self = .none }
  }

  /// Returns cached entries from `next`, up to `limit` bytes but at least one. Empty if `next` is
  /// not cached.
  func entries(from next: LogPosition, limit: Int) -> [Entry] {
    guard case .here(let entries) = self, let first = entries.first?.index, next.index >= first
    else { return [] }
    let offset = next.index.distance(from: first)
    guard offset < entries.count, entries[offset].position == next else { return [] }
    var end = offset + 1
    var weight = entries[offset].weight
    while end < entries.count, weight + entries[end].weight <= limit {
      weight += entries[end].weight
      end += 1
    }
    return Array(entries[offset..<end])
  }
}
