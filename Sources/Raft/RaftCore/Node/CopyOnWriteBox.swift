/// A heap-allocated box with copy-on-write value semantics.
///
/// Intended for large values that are mostly read. A copy costs one retain instead of one per
/// contained array.
@dynamicMemberLookup
@frozen public struct CopyOnWriteBox<Value> {
  @usableFromInline final class Storage {
    @usableFromInline var value: Value

    @usableFromInline init(_ value: Value) { self.value = value }
  }

  @usableFromInline var storage: Storage

  init(_ value: Value) { storage = Storage(value) }

  /// Reads a property without copying the value.
  @inlinable public subscript<Part>(dynamicMember part: KeyPath<Value, Part>) -> Part {
    storage.value[keyPath: part]
  }

  /// Mutates a property in place, copying the value first if it is shared.
  subscript<Part>(dynamicMember part: WritableKeyPath<Value, Part>) -> Part {
    get { storage.value[keyPath: part] }
    _modify {
      if !isKnownUniquelyReferenced(&storage) { storage = Storage(storage.value) }
      yield &storage.value[keyPath: part]
    }
  }
}

// Safe: a value is changed only when there is a single reference to it.
extension CopyOnWriteBox: @unchecked Sendable where Value: Sendable {}

extension CopyOnWriteBox: Equatable where Value: Equatable {
  public static func == (one: CopyOnWriteBox, other: CopyOnWriteBox) -> Bool {
    one.storage === other.storage || one.storage.value == other.storage.value
  }
}

extension CopyOnWriteBox: Hashable where Value: Hashable {
  public func hash(into hasher: inout Hasher) { storage.value.hash(into: &hasher) }
}
