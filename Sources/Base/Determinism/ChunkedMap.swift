/// An ordered map for many entries with inserts and removals at arbitrary keys. Entries are stored
/// in sorted chunks, so a mutation moves at most a few hundred of them, and copies share unchanged
/// chunks.
@frozen public struct ChunkedMap<Key: Comparable & Sendable, Value: Sendable>: Sendable {
  @usableFromInline typealias Entry = (key: Key, value: Value)

  /// The maximum number of entries per chunk. A full chunk is split. A chunk that is less than a
  /// quarter full may be merged with its neighbor.
  @usableFromInline static var capacity: Int { 256 }

  @usableFromInline var chunks: [[Entry]] = []
  @usableFromInline var size = 0

  @inlinable public init() {}

  @inlinable public var count: Int { size }
  @inlinable public var isEmpty: Bool { size == 0 }
  @inlinable package var firstKey: Key? { chunks.first?.first?.key }

  /// The value of a key; setting nil removes it.
  @inlinable public subscript(key: Key) -> Value? {
    get {
      guard let position = find(key), position.exists else { return nil }
      return chunks[position.chunk][position.entry].value
    }
    set {
      if let newValue { insert(newValue, for: key) } else { remove(key) }
    }
  }

  /// Modifies the value for `key` in place. Returns the result of `change`, or nil if the key is
  /// absent.
  @inlinable @discardableResult
  public mutating func update<Result>(_ key: Key, _ change: (inout Value) -> Result) -> Result? {
    guard let position = find(key), position.exists else { return nil }
    return change(&chunks[position.chunk][position.entry].value)
  }

  /// Removes `key` and returns its value, or nil if the key is absent.
  @inlinable @discardableResult
  public mutating func remove(_ key: Key) -> Value? {
    guard let position = find(key), position.exists else { return nil }
    let entry = chunks[position.chunk].remove(at: position.entry)
    size -= 1
    mergeIfUnderfull(position.chunk)
    return entry.value
  }

  /// Visits the entries from `key` in ascending order until `body` returns false.
  @inlinable public func visit(from key: Key? = nil, _ body: (Key, Value) -> Bool) {
    guard !chunks.isEmpty else { return }
    var (chunk, entry) = (0, 0)
    if let key, let position = find(key) { (chunk, entry) = (position.chunk, position.entry) }
    while chunk < chunks.count {
      for index in entry..<max(entry, chunks[chunk].count) {
        guard body(chunks[chunk][index].key, chunks[chunk][index].value) else { return }
      }
      (chunk, entry) = (chunk + 1, 0)
    }
  }

  @usableFromInline struct Position {
    @usableFromInline let chunk: Int
    @usableFromInline let entry: Int
    @usableFromInline let exists: Bool

    @inlinable init(chunk: Int, entry: Int, exists: Bool) {
      self.chunk = chunk
      self.entry = entry
      self.exists = exists
    }
  }

  /// The position of `key`, or its insertion point if absent. Nil if the map is empty.
  @inlinable func find(_ key: Key) -> Position? {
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
    return Position(
      chunk: chunk, entry: low,
      exists: low < chunks[chunk].count && chunks[chunk][low].key == key)
  }

  @inlinable mutating func insert(_ value: Value, for key: Key) {
    guard let position = find(key) else {
      chunks = [[(key, value)]]
      size = 1
      return
    }
    guard !position.exists else {
      chunks[position.chunk][position.entry].value = value
      return
    }
    chunks[position.chunk].insert((key, value), at: position.entry)
    size += 1
    guard chunks[position.chunk].count > Self.capacity else { return }
    // If the new key is the largest in the map, split the chunk at its end instead of in the
    // middle. Inserting keys in ascending order then produces full chunks.
    let isLast = position.chunk == chunks.count - 1 && position.entry == Self.capacity
    let splitIndex = isLast ? Self.capacity : Self.capacity / 2
    let right = Array(chunks[position.chunk][splitIndex...])
    chunks[position.chunk].removeSubrange(splitIndex...)
    chunks.insert(right, at: position.chunk + 1)
  }

  @inlinable mutating func mergeIfUnderfull(_ chunk: Int) {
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
