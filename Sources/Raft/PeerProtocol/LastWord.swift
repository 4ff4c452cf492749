package import BinaryCodec
package import RaftTypes

/// What a guard says for its dead node, signed by the node while it lived.
///
/// To say it again later harms nobody: what it says is over stays over.
package struct LastWord: Sendable {
  package let frame: PeerFrame
  package let signature: [UInt8]

  /// What `node` signs to say `frame`.
  package static func signed(_ frame: PeerFrame, by node: NodeID, of cluster: ClusterID) -> [UInt8]
  {
    var writer = ByteWriter()
    writer.write(raw: Array("quoin last word".utf8)[...])
    writer.write(cluster.number)
    writer.write(cluster.epochWord)
    writer.write(node.number)
    frame.write(to: &writer)
    return writer.bytes
  }

  package init(_ frame: PeerFrame, signature: [UInt8]) {
    self.frame = frame
    self.signature = signature
  }

  /// Appends it as one frame.
  package func write(to writer: inout ByteWriter) {
    FrameFormat.write(.lastWord, to: &writer) { writer in
      writer.write(raw: signature[...])
      frame.write(to: &writer)
    }
  }

  /// Reads it; the signature is still to be judged.
  package init(_ raw: RawFrame) throws(PeerFault) {
    guard raw.kind == .lastWord, raw.body.count > Limits.signature else {
      throw .unexpected(raw.kind)
    }
    signature = Array(raw.body.prefix(Limits.signature))
    var decoder = FrameDecoder(limit: Limits.signature)
    decoder.feed(raw.body.dropFirst(Limits.signature))
    guard let inner = try decoder.next(), decoder.pendingBytes == 0 else {
      throw .unexpected(raw.kind)
    }
    frame = try PeerFrame(inner)
    guard frame.channel == .guarded else { throw .unexpected(inner.kind) }
  }
}
