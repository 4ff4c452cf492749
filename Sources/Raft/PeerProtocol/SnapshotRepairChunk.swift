package import BinaryCodec
package import RaftTypes

/// A request for part of a peer's snapshot file. Snapshots at the same position are identical on
/// all nodes, so a corrupt one can be repaired from peers' chunks.
package struct SnapshotChunkRequest: Hashable, Sendable {
  package let position: LogPosition
  /// The byte offset in the snapshot file.
  package let offset: UInt64

  package init(position: LogPosition, offset: UInt64) {
    self.position = position
    self.offset = offset
  }
}

/// Raw snapshot bytes, which the requester must verify. Empty if the file does not exist or ends
/// before the offset.
package struct SnapshotRepairChunk: Hashable, Sendable {
  package let position: LogPosition
  package let offset: UInt64
  package let bytes: Bytes

  package init(position: LogPosition, offset: UInt64, bytes: Bytes) {
    self.position = position
    self.offset = offset
    self.bytes = bytes
  }
}

extension SnapshotChunkRequest {
  /// The encoded size in bytes.
  static let size = 24

  func write(to writer: inout ByteWriter) {
    MembershipFormat.write(position, to: &writer)
    writer.write(offset)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    position = try MembershipFormat.readPosition(from: &reader)
    offset = try reader.readUInt64()
    for number in [position.term.number, position.index.number, offset]
    where number >= Limits.number {
      throw .unknown("number", value: number)
    }
  }
}

extension SnapshotRepairChunk {
  func write(to writer: inout ByteWriter) {
    SnapshotChunkRequest(position: position, offset: offset).write(to: &writer)
    writer.write(raw: bytes)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let head = try SnapshotChunkRequest(from: &reader)
    position = head.position
    offset = head.offset
    bytes = try reader.readRaw(reader.remaining)
  }
}
