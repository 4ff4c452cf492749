package import BinaryCodec
package import RaftTypes

/// A notice that a node has released its virtual IP or a service address. The node signs it in
/// advance, and its vipguard helper sends it if the node dies.
///
/// Replaying it is harmless, because a release is permanent.
package struct SignedAddressReleaseNotice: Sendable {
  package let frame: PeerFrame
  package let signature: [UInt8]

  /// The bytes that `node` signs to authenticate `frame`.
  package static func signingInput(_ frame: PeerFrame, by node: NodeID, of cluster: ClusterID)
    -> [UInt8]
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

  /// Appends the notice as one frame.
  package func write(to writer: inout ByteWriter) {
    FrameFormat.write(.lastWord, to: &writer) { writer in
      writer.write(raw: signature[...])
      frame.write(to: &writer)
    }
  }

  /// Decodes a notice. The caller must verify the signature.
  package init(_ raw: RawFrame) throws(PeerError) {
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
