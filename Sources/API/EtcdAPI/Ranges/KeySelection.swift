internal import ClientProtocol
internal import KeyValueStore

/// The result of a range, as references to the store's records. It stays as it is whatever is
/// written or compacted while it is being sent.
struct KeySelection: Sendable {
  let keys: ArraySlice<StoredKey>
  let hasValues: Bool
  /// Of the keys as fields of a response.
  let size: Int
  /// The keys in the range, before filters and limit.
  var count: UInt64 = 0
  /// Whether the limit has cut something off.
  var more = false
  var revision = Revision(0)

  init(_ keys: ArraySlice<StoredKey>, hasValues: Bool) {
    (self.keys, self.hasValues) = (keys, hasValues)
    size = keys.reduce(0) { $0 + $1.fieldSize(withValue: hasValues) }
  }

  /// The keys from `start` on that fit into `limit` bytes, but at least one.
  func part(from start: Int, limit: Int) -> KeySelection {
    var (end, bytes) = (start, 0)
    while end < keys.endIndex {
      bytes += keys[end].fieldSize(withValue: hasValues)
      guard bytes <= limit || end == start else { break }
      end += 1
    }
    return KeySelection(keys[start..<end], hasValues: hasValues)
  }
}
