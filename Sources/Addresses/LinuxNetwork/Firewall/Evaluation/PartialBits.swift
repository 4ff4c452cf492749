/// Up to 16 bytes, of which only some bits are known. The first byte is the most significant, so
/// values compare as they do with memcmp(3) in the kernel.
struct PartialBits {
  /// Unknown bits are zero.
  let value: UInt128
  let known: UInt128

  static let unknown = PartialBits(0, known: 0)

  init(_ value: UInt128, known: UInt128 = .max) {
    (self.value, self.known) = (value & known, known)
  }

  /// Nil if the result depends on the unknown bits.
  func isBetween(_ low: UInt128, _ high: UInt128) -> Bool? {
    let greatest = value | ~known
    if greatest < low || value > high || (low == high && low & known != value) { return false }
    return low <= value && greatest <= high ? true : nil
  }
}

/// Values in the layout of `PartialBits`.
extension UInt128 {
  init(leading bytes: some Sequence<UInt8>) {
    var value: UInt128 = 0
    withUnsafeMutableBytes(of: &value) { buffer in
      for (index, byte) in zip(0..<16, bytes) { buffer[index] = byte }
    }
    self.init(bigEndian: value)
  }

  static func byte(_ value: UInt8) -> UInt128 { UInt128(value) << 120 }
  static func port(_ value: UInt16) -> UInt128 { UInt128(value) << 112 }
  /// An integer in host byte order.
  static func word(_ value: UInt32) -> UInt128 { UInt128(value.bigEndian) << 96 }
  static func mask(bytes count: Int) -> UInt128 { ~(UInt128.max >> (8 * count)) }
}
