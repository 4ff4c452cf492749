/// A position in record order: by key, then by revision. Revision 0 sorts before all versions of a
/// key, and `UInt64.max` after them.
///
/// The key bytes are borrowed and must outlive the position.
struct KeyPosition {
  let key: UnsafeRawBufferPointer
  let revision: UInt64

  /// The position before every key.
  static var start: KeyPosition { KeyPosition(UnsafeRawBufferPointer(start: nil, count: 0)) }

  init(_ key: UnsafeRawBufferPointer, revision: UInt64 = 0) {
    self.key = key
    self.revision = revision
  }

  /// Whether this position sorts before `other`. The keys must share their first `skip` bytes.
  @inline(__always)
  func precedes(_ other: KeyPosition, skip: Int = 0) -> Bool {
    switch KeyOrder.compare(key, other.key, skip: skip) {
    case ..<0: true
    case 0: revision < other.revision
    default: false
    }
  }
}

/// Lexicographic key comparison, eight bytes at a time.
package enum KeyOrder {
  /// Negative if `key` sorts first, and zero if the keys are equal.
  package static func compare(_ key: ArraySlice<UInt8>, to other: ArraySlice<UInt8>) -> Int {
    key.withUnsafeBytes { key in other.withUnsafeBytes { compare(key, $0) } }
  }

  /// The eight bytes of `key` at offset `skip` as a big-endian integer, zero-padded. Equal results
  /// do not imply equal keys.
  @inline(__always)
  static func keyPrefix(_ key: UnsafeRawBufferPointer, skip: Int) -> UInt64 {
    guard let base = key.baseAddress else { return 0 }
    let rest = key.count - skip
    if rest >= 8 {
      return UInt64(bigEndian: base.loadUnaligned(fromByteOffset: skip, as: UInt64.self))
    }
    var keyPrefix: UInt64 = 0
    for i in 0..<8 {
      keyPrefix = keyPrefix << 8 | (i < rest ? UInt64(key[skip + i]) : 0)
    }
    return keyPrefix
  }

  /// Negative, zero or positive if `a` is less than, equal to or greater than `b`. The first `skip`
  /// bytes must be equal.
  @inline(__always)
  static func compare(
    _ a: UnsafeRawBufferPointer, _ b: UnsafeRawBufferPointer, skip: Int = 0
  ) -> Int {
    let shared = min(a.count, b.count)
    var offset = skip
    if let left = a.baseAddress, let right = b.baseAddress {
      while offset + 8 <= shared {
        let x = UInt64(bigEndian: left.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
        let y = UInt64(bigEndian: right.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
        if x != y { return x < y ? -1 : 1 }
        offset += 8
      }
    }
    while offset < shared {
      if a[offset] != b[offset] { return a[offset] < b[offset] ? -1 : 1 }
      offset += 1
    }
    return a.count - b.count
  }

  static func commonPrefixLength(_ a: UnsafeRawBufferPointer, _ b: UnsafeRawBufferPointer) -> Int {
    let limit = min(a.count, b.count)
    var count = 0
    while count + 8 <= limit {
      let x = a.loadUnaligned(fromByteOffset: count, as: UInt64.self)
      let y = b.loadUnaligned(fromByteOffset: count, as: UInt64.self)
      if x != y { return count + UInt64(littleEndian: x ^ y).trailingZeroBitCount / 8 }
      count += 8
    }
    while count < limit, a[count] == b[count] { count += 1 }
    return count
  }
}
