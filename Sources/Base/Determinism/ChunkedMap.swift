/// A map in the order of its keys for many entries that come and go anywhere: sorted chunks, so
/// that a change moves some hundred entries and not all of them, and a copy shares what did not
/// change.
@frozen public struct ChunkedMap<Key: Comparable & Sendable, Value: Sendable>: Sendable {
  @usableFromInline typealias Entry = (key: Key, value: Value)

  /// A full chunk is cut in two; one that is less than a quarter full joins its neighbour.
  @usableFromInline static var capacity: Int { 256 }

  @usableFromInline var chunks: [[Entry]] = []
  @usableFromInline var size = 0

  @inlinable public init() {}

  @inlinable public var count: Int { size }
  @inlinable public var isEmpty: Bool { size == 0 }

  /// The value of a key; setting nil removes it.
  @inlinable public subscript(key: Key) -> Value? {
    get {
      guard let place = find(key), place.isThere else { return nil }
      return chunks[place.chunk][place.entry].value
    }
    set {
      if let newValue { insert(newValue, for: key) } else { remove(key) }
    }
  }

  /// Changes the value of a key in place; nil when there is none.
  @inlinable @discardableResult
  public mutating func update<Result>(_ key: Key, _ change: (inout Value) -> Result) -> Result? {
    guard let place = find(key), place.isThere else { return nil }
    return change(&chunks[place.chunk][place.entry].value)
  }

  /// Returns the value that the key had.
  @inlinable @discardableResult
  public mutating func remove(_ key: Key) -> Value? {
    guard let place = find(key), place.isThere else { return nil }
    let entry = chunks[place.chunk].remove(at: place.entry)
    size -= 1
    joinThin(place.chunk)
    return entry.value
  }

  /// The entries from `key` on, ascending, until `body` says false.
  @inlinable public func visit(from key: Key? = nil, _ body: (Key, Value) -> Bool) {
    guard !chunks.isEmpty else { return }
    var (chunk, entry) = (0, 0)
    if let key, let place = find(key) { (chunk, entry) = (place.chunk, place.entry) }
    while chunk < chunks.count {
      for at in entry..<max(entry, chunks[chunk].count) {
        guard body(chunks[chunk][at].key, chunks[chunk][at].value) else { return }
      }
      (chunk, entry) = (chunk + 1, 0)
    }
  }

  @usableFromInline struct Place {
    @usableFromInline let chunk: Int
    @usableFromInline let entry: Int
    @usableFromInline let isThere: Bool

    @inlinable init(chunk: Int, entry: Int, isThere: Bool) {
      self.chunk = chunk
      self.entry = entry
      self.isThere = isThere
    }
  }

  /// Where a key is, or would be; nil in an empty map.
  @inlinable func find(_ key: Key) -> Place? {
    guard !chunks.isEmpty else { return nil }
    var (low, high) = (0, chunks.count)
    while high - low > 1 {
      let middle = (low + high) / 2
      if key < chunks[middle][0].key { high = middle } else { low = middle }
    }
    let chunk = low
    (low, high) = (0, chunks[chunk].count)
    while low < high {
      let middle = (low + high) / 2
      if chunks[chunk][middle].key < key { low = middle + 1 } else { high = middle }
    }
    return Place(
      chunk: chunk, entry: low,
      isThere: low < chunks[chunk].count && chunks[chunk][low].key == key)
  }

  @inlinable mutating func insert(_ value: Value, for key: Key) {
    guard let place = find(key) else {
      chunks = [[(key, value)]]
      size = 1
      return
    }
    guard !place.isThere else {
      chunks[place.chunk][place.entry].value = value
      return
    }
    chunks[place.chunk].insert((key, value), at: place.entry)
    size += 1
    guard chunks[place.chunk].count > Self.capacity else { return }
    // What grows at its end, as names that count up do, leaves full chunks behind.
    let isLast = place.chunk == chunks.count - 1 && place.entry == Self.capacity
    let cut = isLast ? Self.capacity : Self.capacity / 2
    let right = Array(chunks[place.chunk][cut...])
    chunks[place.chunk].removeSubrange(cut...)
    chunks.insert(right, at: place.chunk + 1)
  }

  @inlinable mutating func joinThin(_ chunk: Int) {
    guard chunks[chunk].count < Self.capacity / 4 else { return }
    if chunks[chunk].isEmpty {
      chunks.remove(at: chunk)
    } else if chunk + 1 < chunks.count,
      chunks[chunk].count + chunks[chunk + 1].count <= Self.capacity / 2
    {
      chunks[chunk] += chunks.remove(at: chunk + 1)
    }
  }
}
