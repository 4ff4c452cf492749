internal import BinaryCodec
internal import ClientProtocol
internal import Determinism

/// Indexes waiting watches by key, prefix or range.
struct WatchIndex: Sendable {
  private struct IndexKey: Comparable, Sendable {
    let bytes: Bytes

    static func < (a: IndexKey, b: IndexKey) -> Bool { a.bytes.lexicographicallyPrecedes(b.bytes) }
  }

  private var keys = ChunkedMap<IndexKey, [UInt64]>()
  private var prefixes = ChunkedMap<IndexKey, [UInt64]>()
  /// Maps a prefix length to the number of watched prefixes of that length. When a key changes,
  /// only its prefixes with these lengths need to be looked up.
  private var lengths = SortedMap<Int, Int>()
  /// Watches on arbitrary ranges. These are rare, so they are searched linearly.
  private var others: [(range: KeyRange, tag: UInt64)] = []
  private(set) var count = 0

  mutating func insert(_ range: KeyRange, _ tag: UInt64) {
    count += 1
    switch range.kind {
    case .key: Self.insert(tag, range.start, &keys)
    case .prefix:
      if Self.insert(tag, range.start, &prefixes) { lengths[range.start.count, or: 0] += 1 }
    case .other: others.append((range, tag))
    }
  }

  mutating func remove(_ range: KeyRange, _ tag: UInt64) {
    count -= 1
    switch range.kind {
    case .key: Self.remove(tag, range.start, &keys)
    case .prefix:
      guard Self.remove(tag, range.start, &prefixes) else { return }
      let remaining = (lengths[range.start.count] ?? 1) - 1
      lengths[range.start.count] = remaining > 0 ? remaining : nil
    case .other: others.removeAll { $0.tag == tag }
    }
  }

  /// The tags of the watches that match `key`.
  func tags(for key: Bytes) -> [UInt64] {
    var tags = keys[IndexKey(bytes: key)] ?? []
    for length in lengths.keys {
      guard length <= key.count else { break }
      tags += prefixes[IndexKey(bytes: key.prefix(length))] ?? []
    }
    for other in others where other.range.contains(key) { tags.append(other.tag) }
    return tags
  }

  /// - Returns: Whether this is the first watch on the key or prefix.
  @discardableResult
  private static func insert(
    _ tag: UInt64, _ name: Bytes, _ map: inout ChunkedMap<IndexKey, [UInt64]>
  ) -> Bool {
    // Copy the key, so that the slice does not retain a large request buffer.
    let name = IndexKey(bytes: Array(name)[...])
    guard map.update(name, { $0.append(tag) }) == nil else { return false }
    map[name] = [tag]
    return true
  }

  /// - Returns: Whether this was the last watch on the key or prefix.
  @discardableResult
  private static func remove(
    _ tag: UInt64, _ name: Bytes, _ map: inout ChunkedMap<IndexKey, [UInt64]>
  ) -> Bool {
    let name = IndexKey(bytes: name)
    let isEmpty = map.update(name) { tags in
      if let position = tags.firstIndex(of: tag) {
        tags.swapAt(position, tags.count - 1)
        tags.removeLast()
      }
      return tags.isEmpty
    }
    guard isEmpty == true else { return false }
    map.remove(name)
    return true
  }
}

extension SortedMap {
  fileprivate subscript(key: Key, or value: Value) -> Value {
    get { self[key] ?? value }
    set { self[key] = newValue }
  }
}

extension KeyRange {
  fileprivate enum Kind { case key, prefix, other }

  fileprivate var kind: Kind {
    if case .single = end { return .key }
    return self == .prefix(start) ? .prefix : .other
  }

  fileprivate func contains(_ key: Bytes) -> Bool {
    guard !key.lexicographicallyPrecedes(start) else { return false }
    return switch end {
    case .single: key == start
    case .before(let bound): key.lexicographicallyPrecedes(bound)
    case .unbounded: true
    }
  }
}
