/// A map with deterministic iteration in key order.
///
/// `Dictionary` order varies between processes, so iterating one would make replicas, or runs with
/// the same seed, diverge. Entries are kept in a sorted array, which suits peers, members and
/// pending requests (up to a few thousand). Appending a new largest key, the usual case, is O(1);
/// other inserts and removals are O(n).
///
/// Inlinable so that each module specializes it: a replica does dozens of lookups per event-loop
/// iteration, and unspecialized lookups took 28 % of simulation time.
@frozen public struct SortedMap<Key: Comparable, Value> {
  @usableFromInline var sortedKeys: [Key] = []
  @usableFromInline var sortedValues: [Value] = []

  @inlinable public init() {}

  @inlinable public var keys: [Key] { sortedKeys }
  /// The values in key order.
  @inlinable public var values: [Value] { sortedValues }

  /// Creates a map from key-value pairs. If a key is repeated, its last value is kept.
  @inlinable public init(_ pairs: some Sequence<(Key, Value)>) {
    for (key, value) in pairs { self[key] = value }
  }

  @inlinable public var count: Int { sortedKeys.count }
  @inlinable public var isEmpty: Bool { sortedKeys.isEmpty }

  /// The value at `key`; setting nil removes it.
  @inlinable public subscript(key: Key) -> Value? {
    get {
      let i = position(of: key)
      return i < sortedKeys.count && sortedKeys[i] == key ? sortedValues[i] : nil
    }
    set {
      let i = position(of: key)
      let present = i < sortedKeys.count && sortedKeys[i] == key
      if let newValue {
        if present {
          sortedValues[i] = newValue
        } else {
          sortedKeys.insert(key, at: i)
          sortedValues.insert(newValue, at: i)
        }
      } else if present {
        sortedKeys.remove(at: i)
        sortedValues.remove(at: i)
      }
    }
  }

  /// Modifies the value for `key` in place. Returns the result of `change`, or nil if the key is
  /// absent.
  @inlinable public mutating func update<Result>(
    _ key: Key, _ change: (inout Value) -> Result
  ) -> Result? {
    let i = position(of: key)
    guard i < sortedKeys.count, sortedKeys[i] == key else { return nil }
    return change(&sortedValues[i])
  }

  /// Changes every value in place, in key order.
  @inlinable public mutating func updateAll(_ change: (Key, inout Value) -> Void) {
    for i in sortedKeys.indices { change(sortedKeys[i], &sortedValues[i]) }
  }

  /// Removes and returns the value at `key`.
  @inlinable @discardableResult public mutating func remove(_ key: Key) -> Value? {
    let i = position(of: key)
    guard i < sortedKeys.count, sortedKeys[i] == key else { return nil }
    sortedKeys.remove(at: i)
    return sortedValues.remove(at: i)
  }

  /// Removes the pairs for which `condition` holds and returns them in key order.
  @inlinable @discardableResult public mutating func removeAll(
    where condition: (Key, Value) -> Bool
  ) -> [(Key, Value)] {
    var removed: [(Key, Value)] = []
    var kept = SortedMap()
    for i in sortedKeys.indices {
      if condition(sortedKeys[i], sortedValues[i]) {
        removed.append((sortedKeys[i], sortedValues[i]))
      } else {
        kept.sortedKeys.append(sortedKeys[i])
        kept.sortedValues.append(sortedValues[i])
      }
    }
    if !removed.isEmpty { self = kept }
    return removed
  }

  // The first index whose key is at least `key`. Checks the end first because keys usually ascend.
  @inlinable func position(of key: Key) -> Int {
    guard let last = sortedKeys.last else { return 0 }
    if last < key { return sortedKeys.count }
    var low = 0
    var high = sortedKeys.count
    while low < high {
      let middle = (low + high) / 2
      if sortedKeys[middle] < key { low = middle + 1 } else { high = middle }
    }
    return low
  }
}

extension SortedMap: Sequence {
  @inlinable public func makeIterator() -> Zip2Sequence<[Key], [Value]>.Iterator {
    zip(keys, values).makeIterator()
  }
}

extension SortedMap: Equatable where Value: Equatable {}
extension SortedMap: Hashable where Key: Hashable, Value: Hashable {}
extension SortedMap: Sendable where Key: Sendable, Value: Sendable {}
