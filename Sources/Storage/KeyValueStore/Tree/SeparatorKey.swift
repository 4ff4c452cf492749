struct SeparatorKeyHeader {
  let count: Int
  let revision: UInt64
}

/// An immutable B+tree separator between adjacent nodes. Records on its left sort before it;
/// records on its right sort at or after it.
final class SeparatorKey: ManagedBuffer<SeparatorKeyHeader, UInt8> {
  /// The shortest separator greater than `left` and at most `right`.
  ///
  /// For distinct keys this is a prefix of the right key, which keeps separators short even for
  /// long keys.
  static func between(_ left: KeyPosition, _ right: KeyPosition) -> SeparatorKey {
    let shared = KeyOrder.commonPrefixLength(left.key, right.key)
    if shared == right.key.count { return make(right.key, revision: right.revision) }
    return make(UnsafeRawBufferPointer(rebasing: right.key[...shared]), revision: 0)
  }

  private static func make(_ key: UnsafeRawBufferPointer, revision: UInt64) -> SeparatorKey {
    let buffer = SeparatorKey.create(minimumCapacity: key.count) { _ in
      SeparatorKeyHeader(count: key.count, revision: revision)
    }
    if let base = key.baseAddress {
      buffer.withUnsafeMutablePointerToElements {
        UnsafeMutableRawPointer($0).copyMemory(from: base, byteCount: key.count)
      }
    }
    return unsafeDowncast(buffer, to: SeparatorKey.self)
  }

  // Reads the header through a pointer to avoid runtime exclusivity checks.
  private var info: SeparatorKeyHeader { withUnsafeMutablePointerToHeader { $0.pointee } }

  /// The separator's key and revision. The key is borrowed, and valid only while the separator is
  /// alive.
  var position: KeyPosition {
    let start = withUnsafeMutablePointerToElements { UnsafeRawPointer($0) }
    return KeyPosition(
      UnsafeRawBufferPointer(start: start, count: info.count), revision: info.revision)
  }

  /// The length of the prefix shared by all keys between the separators `low` and `high`. Returns 0
  /// if either separator is nil, as at the left and right edges of the tree.
  static func commonPrefixLength(
    _ low: UnsafePointer<SeparatorKey>?, _ high: UnsafePointer<SeparatorKey>?
  ) -> Int {
    guard let low, let high else { return 0 }
    return KeyOrder.commonPrefixLength(low.pointee.position.key, high.pointee.position.key)
  }
}
