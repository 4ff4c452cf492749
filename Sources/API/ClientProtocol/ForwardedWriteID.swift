package import BinaryCodec
package import RaftTypes

/// Identifies one attempt to forward a write, so that the forwarding node can recognize the write
/// in the log (decision 75). It has no effect on the store.
///
/// ```
/// node u64 | run u64 | term u64 | sequence u64
/// ```
package struct ForwardedWriteID: Hashable, Sendable {
  static var encodedSize: Int { 32 }

  package let node: NodeID
  /// A random number that distinguishes the node's process runs.
  package let run: UInt64
  /// The only term in which the write may be appended.
  package let term: Term
  /// Increases with every attempt of the process run.
  package let sequence: UInt64

  package init(node: NodeID, run: UInt64, term: Term, sequence: UInt64) {
    (self.node, self.run, self.term, self.sequence) = (node, run, term, sequence)
  }

  /// Reads the ID of an encoded command without decoding the rest. Nil if it has none.
  package init?(of command: Bytes) {
    guard Command.isForwarded(command), command.count >= Command.prefixSize + Self.encodedSize
    else { return nil }
    self = command.withUnsafeBytes { bytes in
      func field(_ index: Int) -> UInt64 {
        let offset = Command.prefixSize + 8 * index
        return UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
      }
      return Self(node: NodeID(field(0)), run: field(1), term: Term(field(2)), sequence: field(3))
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init(
      node: NodeID(try reader.readUInt64()), run: try reader.readUInt64(),
      term: Term(try reader.readUInt64()), sequence: try reader.readUInt64())
  }

  func write(to writer: inout ByteWriter) {
    let fields = (
      node.number.littleEndian, run.littleEndian, term.number.littleEndian, sequence.littleEndian
    )
    withUnsafeBytes(of: fields) { writer.write(raw: $0) }
  }
}

extension Command {
  /// The size of the format version and the flags, with which every encoded command starts.
  static var prefixSize: Int { 2 }

  /// Returns whether an encoded command claims to have a `ForwardedWriteID`.
  package static func isForwarded(_ command: Bytes) -> Bool {
    command.count >= prefixSize && command[command.startIndex + 1] & WireFlag.isForwarded != 0
  }

  /// Inserts `id` into an encoded command that has none. Nil if the bytes are too short to be a
  /// command.
  package static func forwarded(_ command: Bytes, as id: ForwardedWriteID) -> Bytes? {
    guard command.count > prefixSize else { return nil }
    var writer = ByteWriter(capacity: command.count + ForwardedWriteID.encodedSize)
    command.withUnsafeBytes { bytes in
      writer.write(UInt16(bytes[0]) | UInt16(bytes[1] | WireFlag.isForwarded) << 8)
      id.write(to: &writer)
      writer.write(raw: UnsafeRawBufferPointer(rebasing: bytes[prefixSize...]))
    }
    return writer.bytes[...]
  }
}
