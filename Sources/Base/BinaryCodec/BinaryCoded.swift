/// A value with a canonical binary encoding that starts with a version byte. Encoded values are
/// stored in the log and sent between nodes, so an unknown version or code fails the whole decode.
///
/// Equal values have equal bytes. Integers are little-endian; docs/internals/WIRE-FORMAT.md lists
/// the fields.
public protocol BinaryCoded {
  /// Appends the encoded value to `writer`, without the leading format version byte.
  func write(to writer: inout ByteWriter)
  /// Decodes the output of `write`. The input is untrusted: lengths, counts and nesting are
  /// bounded, and decoding never traps.
  init(from reader: inout ByteReader) throws(BinaryDecodingError)
  /// The approximate number of bytes that `write` appends, used to reserve buffer capacity.
  var encodedSize: Int { get }
}

extension BinaryCoded {
  /// The first byte of every encoded value.
  @inlinable public static var formatVersion: UInt8 { 1 }

  /// Returns the version byte followed by the encoded value.
  @inlinable public func encoded() -> [UInt8] {
    var writer = ByteWriter(capacity: 1 + encodedSize)
    writer.write(Self.formatVersion)
    write(to: &writer)
    return writer.bytes
  }

  /// Decodes a value, rejecting trailing bytes. Decoded keys and values share the input buffer.
  @inlinable public init(decoding bytes: Bytes) throws(BinaryDecodingError) {
    var reader = ByteReader(bytes)
    let version = try reader.readUInt8()
    guard version == Self.formatVersion else {
      throw .unknown("format version", value: UInt64(version))
    }
    let value = try Self(from: &reader)
    try reader.finish()
    self = value
  }
}

/// An enum whose cases have fixed one-byte wire codes, independent of their order in the source.
package protocol ByteCodedEnum: CaseIterable {
  var code: UInt8 { get }
  /// The name that a decoding error uses for this enum when it reports an unknown code.
  static var codeName: String { get }
}

extension ByteCodedEnum {
  package func write(to writer: inout ByteWriter) { writer.write(code) }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    guard let value = Self.allCases.first(where: { $0.code == code }) else {
      throw .unknown(Self.codeName, value: UInt64(code))
    }
    self = value
  }

  /// Writes the code with `flag` in its highest bit, so that a later feature level can extend a
  /// format without changing the bytes of earlier values.
  package func write(flag: Bool, to writer: inout ByteWriter) {
    writer.write(code | (flag ? 0x80 : 0))
  }

  package static func readWithFlag(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> (Self, flag: Bool) {
    let code = try reader.readUInt8()
    guard let value = Self.allCases.first(where: { $0.code == code & 0x7F }) else {
      throw .unknown(Self.codeName, value: UInt64(code))
    }
    return (value, code & 0x80 != 0)
  }
}
