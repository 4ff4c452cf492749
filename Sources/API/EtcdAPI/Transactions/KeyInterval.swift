internal import BinaryCodec
internal import ClientProtocol

/// The keys from `low` up to, but excluding, `high`.
struct KeyInterval {
  let low: Bytes
  /// Nil if there is no upper bound.
  let high: Bytes?

  var isEmpty: Bool { high.map { !low.lexicographicallyPrecedes($0) } ?? false }

  var range: KeyRange {
    guard let high else { return KeyRange(start: low, end: .unbounded) }
    return high == low + [0] ? .key(low) : KeyRange(start: low, end: .before(high))
  }

  /// Returns nil if the intervals do not overlap.
  func intersection(_ other: KeyInterval) -> KeyInterval? {
    let common = KeyInterval(
      low: low.lexicographicallyPrecedes(other.low) ? other.low : low,
      high: [high, other.high].compactMap { $0 }.min { $0.lexicographicallyPrecedes($1) })
    return common.isEmpty ? nil : common
  }
}

extension KeySpan {
  var interval: KeyInterval {
    KeyInterval(low: key, high: end.isEmpty ? key + [0] : end == [0] ? nil : end)
  }
}
