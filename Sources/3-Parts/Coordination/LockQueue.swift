package import BinaryCodec
package import ClientProtocol

/// Those who stand at a lock or for an office, in the order in which they came.
package struct LockQueue: Hashable, Sendable {
  /// Oldest first.
  package private(set) var places: [KeyValue] = []
  private let name: Bytes

  /// - Parameter items: what stands in `LockGuard.places`.
  package init(_ name: Bytes, _ items: [KeyValue] = []) {
    self.name = name
    let lock = LockGuard(name: name, token: Revision(0))
    places = items.filter { lock.isPlace($0.key) }
      .sorted { $0.createRevision < $1.createRevision }
  }

  /// How many have it at a time.
  package var slots: Int { places.first.map { LockGuard.slots($0.value) } ?? 1 }
  package var holders: ArraySlice<KeyValue> { places.prefix(slots) }
  package var waiting: ArraySlice<KeyValue> { places.dropFirst(slots) }

  /// Follows what happened to the keys.
  package mutating func apply(_ events: [KeyEvent]) {
    var left = places
    for event in events {
      left.removeAll { $0.key == event.key }
      if case .put(let item) = event.kind { left.append(item) }
    }
    self = LockQueue(name, left)
  }
}
