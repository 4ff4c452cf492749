internal import BinaryCodec
package import NetworkTypes
package import RaftTypes

/// What a holder may still use of its address's earlier definitions. These settings count until the
/// holder confirms the current definition, or its assignment ends.
package struct RetiredSettings: Hashable, Sendable {
  /// Addresses that have left the group. No other service address may have them yet.
  package var addresses: [IPAddress] = []
  /// The unit's longest earlier stop timeout.
  package var stopSeconds: UInt8 = 0
  /// The log index of the definition that the holder must confirm.
  package var index: LogIndex

  package static var maxAddresses: Int { Limits.retiredAddresses }

  package init(at index: LogIndex) { self.index = index }

  func write(to writer: inout ByteWriter) {
    writer.write(index.number)
    writer.write(stopSeconds)
    writer.write(UInt32(addresses.count))
    for address in addresses { address.write(to: &writer) }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    (index, stopSeconds) = (LogIndex(try reader.readUInt64()), try reader.readUInt8())
    for _ in 0..<(try reader.readCount(limit: Limits.retiredAddresses)) {
      addresses.append(try IPAddress(from: &reader))
    }
  }
}
