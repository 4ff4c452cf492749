internal import BinaryCodec

/// A platform-independent 64-bit hash of state, using folded 128-bit products as in wyhash. It
/// detects errors but is not cryptographic: an attacker who chooses the keys could construct a
/// collision.
struct StateHash {
  private(set) var value: UInt64

  init(seed: UInt64) { value = seed }

  /// The hash of the bytes that `encode` writes.
  static func of(seed: UInt64, _ encode: (inout ByteWriter) -> Void) -> UInt64 {
    var writer = ByteWriter()
    encode(&writer)
    var hash = StateHash(seed: seed)
    writer.bytes.withUnsafeBytes { hash.combine($0) }
    return hash.value
  }

  @inline(__always)
  mutating func combine(_ number: UInt64) {
    value = Self.fold(number ^ 0xa076_1d64_78bd_642f, value ^ 0xe703_7ed1_a0b4_28db)
  }

  /// Mixes in the bytes and their length.
  mutating func combine(_ bytes: UnsafeRawBufferPointer) {
    var offset = 0
    if let base = bytes.baseAddress {
      while offset + 16 <= bytes.count {
        let a = UInt64(littleEndian: base.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
        let b = UInt64(
          littleEndian: base.loadUnaligned(fromByteOffset: offset + 8, as: UInt64.self))
        value = Self.fold(a ^ 0x8ebc_6af0_9c88_c6e3, b ^ value)
        offset += 16
      }
    }
    while offset < bytes.count {
      combine(KeyOrder.keyPrefix(bytes, skip: offset))
      offset += 8
    }
    combine(UInt64(bytes.count))
  }

  @inline(__always)
  private static func fold(_ a: UInt64, _ b: UInt64) -> UInt64 {
    let product = a.multipliedFullWidth(by: b)
    return product.high ^ product.low
  }
}

extension VersionRecord {
  /// A hash of the record's key, value and metadata.
  var stateHash: UInt64 {
    var hash = StateHash(seed: 1)
    hash.combine(createRevision)
    hash.combine(info.modRevision)
    hash.combine(version)
    hash.combine(lease)
    hash.combine(key)
    hash.combine(value)
    if info.order != 0 { hash.combine(UInt64(info.order)) }
    if info.versionEncoding == .imported { hash.combine(UInt64.max) }
    return hash.value
  }
}
