internal import BinaryCodec
package import RaftTypes

/// Permission for a holder to keep its address and unit without renewal (decision 76). An
/// assignment with a pin never expires.
package struct AddressPin: Hashable, Sendable {
  /// The log index of the latest request to pin or unpin.
  package var index: LogIndex
  /// Whether the pin ends as soon as the holder confirms that its host no longer has it.
  package var isEnding = false
  /// Whether the pin was made without a quorum. It also ends when its host reboots.
  package var isForced = false
  /// Whether the pin comes from a backup. The holder's node ID may now belong to another host, so
  /// a report that the host has no pin proves nothing.
  package var isRestored = false

  package init(at index: LogIndex) { self.index = index }

  func write(to writer: inout ByteWriter) {
    writer.write(index.number)
    for flag in [isEnding, isForced, isRestored] { writer.write(flag) }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    index = LogIndex(try reader.readUInt64())
    isEnding = try reader.readBool()
    isForced = try reader.readBool()
    isRestored = try reader.readBool()
  }
}
