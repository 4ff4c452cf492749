internal import Determinism
internal import RaftCore
internal import RaftTypes

/// Reads that wait until a log index is applied. They are sorted by that index, so that reads that
/// wait for a distant one add nothing to the cost of applying an entry.
struct WaitingReads: Sendable {
  private struct Key: Comparable, Sendable {
    let index: LogIndex
    let requestID: RequestID

    static func < (a: Key, b: Key) -> Bool {
      a.index == b.index ? a.requestID < b.requestID : a.index < b.index
    }
  }

  /// Each read's position in the order of arrival.
  private var reads = ChunkedMap<Key, UInt64>()
  private var arrivals: UInt64 = 0

  var count: Int { reads.count }
  var isEmpty: Bool { reads.isEmpty }

  mutating func insert(_ requestID: RequestID, awaiting index: LogIndex) {
    arrivals += 1
    reads[Key(index: index, requestID: requestID)] = arrivals
  }

  mutating func remove(_ requestID: RequestID, awaiting index: LogIndex) {
    reads.remove(Key(index: index, requestID: requestID))
  }

  /// Removes the reads that wait for one of `indexes`, and returns them in the order of arrival.
  mutating func removeAll(awaiting indexes: ClosedRange<LogIndex>) -> [RequestID] {
    var found: [(key: Key, arrival: UInt64)] = []
    reads.visit(from: Key(index: indexes.lowerBound, requestID: 0)) { key, arrival in
      guard key.index <= indexes.upperBound else { return false }
      found.append((key, arrival))
      return true
    }
    for (key, _) in found.reversed() { reads.remove(key) }
    found.sort { $0.arrival < $1.arrival }
    return found.map(\.key.requestID)
  }
}
