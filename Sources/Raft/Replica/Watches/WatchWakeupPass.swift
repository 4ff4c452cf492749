internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore

/// A resumable search for the watches that match a set of changed keys.
///
/// Each watch is found at most once, however many keys it matches. Keys are looked up in ascending
/// order, and a range that contains a key but no smaller one starts after all of those. So one
/// cursor, which only moves forward in the index, serves all keys.
struct WatchWakeupPass: Sendable {
  private struct Key: Comparable, Sendable {
    let bytes: Bytes

    static func < (a: Key, b: Key) -> Bool { KeyOrder.compare(a.bytes, to: b.bytes) < 0 }
  }

  /// The last revision whose changes the pass covers.
  var revision = Revision(0)
  /// The keys that remain to be looked up. Nil matches every watch.
  private var keys: ChunkedMap<Key, Void>? = ChunkedMap()
  private var cursor: WatchIndex.Entry?

  var isFinished: Bool { keys?.isEmpty == true }

  /// Adds keys to a pass that has not started.
  /// - Parameter changed: Nil if any key may have changed.
  mutating func add(_ changed: [Bytes]?, matching index: WatchIndex) {
    // With more keys than watches, visiting every watch is cheaper.
    guard let changed, let count = keys?.count, count <= index.count else {
      keys = nil
      return
    }
    for key in changed where !index.visit(containing: key, after: nil, { _ in false }) {
      keys?[Key(bytes: key)] = ()
    }
  }

  /// Returns the next matches. Each match and each completed key takes one unit of `budget`.
  mutating func advance(in index: WatchIndex, budget: inout Int) -> [UInt64] {
    var tags: [UInt64] = []
    while budget > 0, !isFinished {
      let key = keys?.firstKey
      let isComplete = index.visit(containing: key?.bytes, after: cursor) { entry in
        tags.append(entry.tag)
        cursor = entry
        budget -= 1
        return budget > 0
      }
      guard isComplete else { break }
      budget -= 1
      if let key { keys?.remove(key) } else { keys = ChunkedMap() }
    }
    return tags
  }
}
