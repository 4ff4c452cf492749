internal import BinaryCodec
internal import ClientProtocol
internal import Determinism

/// Finds those who wait for a change of a key among many who wait for others.
struct WatchIndex: Sendable {
  private struct Name: Comparable, Sendable {
    let bytes: Bytes

    static func < (a: Name, b: Name) -> Bool { a.bytes.lexicographicallyPrecedes(b.bytes) }
  }

  private var keys = ChunkedMap<Name, [UInt64]>()
  private var prefixes = ChunkedMap<Name, [UInt64]>()
  /// How many prefixes have so many bytes: only such beginnings of a key are looked up.
  private var lengths = SortedMap<Int, Int>()
  /// Neither one key nor a prefix; few ask so.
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
      let left = (lengths[range.start.count] ?? 1) - 1
      lengths[range.start.count] = left > 0 ? left : nil
    case .other: others.removeAll { $0.tag == tag }
    }
  }

  /// Who waits for this key.
  func tags(for key: Bytes) -> [UInt64] {
    var tags = keys[Name(bytes: key)] ?? []
    for length in lengths.keys {
      guard length <= key.count else { break }
      tags += prefixes[Name(bytes: key.prefix(length))] ?? []
    }
    for other in others where other.range.contains(key) { tags.append(other.tag) }
    return tags
  }

  /// - Returns: whether it is the first under its name.
  @discardableResult
  private static func insert(
    _ tag: UInt64, _ name: Bytes, _ map: inout ChunkedMap<Name, [UInt64]>
  ) -> Bool {
    // A copy of its own: the name's bytes may be a small part of a large request.
    let name = Name(bytes: Array(name)[...])
    guard map.update(name, { $0.append(tag) }) == nil else { return false }
    map[name] = [tag]
    return true
  }

  /// - Returns: whether it was the last under its name.
  @discardableResult
  private static func remove(
    _ tag: UInt64, _ name: Bytes, _ map: inout ChunkedMap<Name, [UInt64]>
  ) -> Bool {
    let name = Name(bytes: name)
    let isEmpty = map.update(name) { tags in
      if let place = tags.firstIndex(of: tag) {
        tags.swapAt(place, tags.count - 1)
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
