internal import ClientProtocol
internal import KeyValueStore

/// The result of a range read, as references to the store's records. Unaffected by writes and
/// compactions that happen while it is being sent.
struct RangeReadResult: Sendable {
  let keys: ArraySlice<KeyVersionReference>
  let hasValues: Bool
  /// The encoded size of the keys in a response, in bytes.
  let size: Int
  /// The number of keys in the range, before filters and the limit.
  var count: UInt64 = 0
  /// Whether the limit truncated the result.
  var more = false
  var revision = Revision(0)

  init(_ keys: ArraySlice<KeyVersionReference>, hasValues: Bool) {
    (self.keys, self.hasValues) = (keys, hasValues)
    size = keys.reduce(0) { $0 + $1.fieldSize(withValue: hasValues) }
  }

  /// Returns as many keys as fit into `limit` bytes, beginning at index `start`. The first key is
  /// included even if it exceeds the limit.
  func part(from start: Int, limit: Int) -> RangeReadResult {
    var (end, bytes) = (start, 0)
    while end < keys.endIndex {
      bytes += keys[end].fieldSize(withValue: hasValues)
      guard bytes <= limit || end == start else { break }
      end += 1
    }
    return RangeReadResult(keys[start..<end], hasValues: hasValues)
  }
}
