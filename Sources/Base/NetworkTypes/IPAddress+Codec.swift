package import BinaryCodec

extension IPAddress {
  /// Writes a length byte (4 for IPv4, 16 for IPv6) followed by the address bytes.
  package func write(to writer: inout ByteWriter) {
    writer.write(UInt8(bytes.count))
    writer.write(raw: bytes)
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let count = try reader.readUInt8()
    guard count == 4 || count == 16, let address = IPAddress(bytes: try reader.readRaw(Int(count)))
    else { throw .unknown("address of length", value: UInt64(count)) }
    self = address
  }
}
