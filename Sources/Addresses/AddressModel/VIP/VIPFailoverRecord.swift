package import BinaryCodec
package import Determinism

/// Replaces `VIPClaimEvent.held` from feature level 5, if the leader knows how long the virtual IP
/// was without service.
package struct VIPFailoverRecord: BinaryCoded, Hashable, Sendable {
  /// The time from the previous holder's last message to the acquisition of the address.
  package let downtime: TimeSpan

  /// The wire tag. It follows those of `VIPClaimEvent`, which uses the same kind of log entry.
  private static let code: UInt8 = 3

  package init(downtime: TimeSpan) { self.downtime = downtime }

  package var encodedSize: Int { 9 }

  package func write(to writer: inout ByteWriter) {
    writer.write(Self.code)
    writer.write(downtime.nanoseconds)
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    guard code == Self.code else { throw .unknown("address action", value: UInt64(code)) }
    downtime = TimeSpan(nanoseconds: try reader.readUInt64())
  }
}
