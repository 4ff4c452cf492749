package import BinaryCodec
package import RaftTypes

/// A peer protocol violation. It always closes the connection, because frame boundaries can no
/// longer be trusted. The dialer reconnects automatically.
package enum PeerError: Error, Equatable, Sendable {
  /// The header checksum is wrong: the data is corrupt or the sender is not a peer.
  case damagedHeader
  /// The frame header has a version that this build does not support.
  case unknownVersion(UInt8)
  /// The frame header has a frame type that this build does not support.
  case unknownKind(UInt8)
  /// The header's reserved bytes are not zero.
  case reservedBits(UInt16)
  /// The announced body length exceeds the connection's current limit. Detected before the body is
  /// buffered.
  case oversized(length: Int, limit: Int)
  /// The body does not match its checksum.
  case damagedBody(FrameKind)
  /// The body has a valid checksum but cannot be decoded, which indicates a bug in the sender.
  case malformed(FrameKind, BinaryDecodingError)
  /// A frame that is invalid in the current state, such as a Raft message before the handshake or a
  /// second hello.
  case unexpected(FrameKind)
  /// An envelope whose sender or recipient does not match the connection.
  case misdirected(from: NodeID, to: NodeID)
}

extension PeerError {
  /// A description for log messages.
  package var cause: String {
    switch self {
    case .damagedHeader:
      "invalid frame header; possible causes: the sender uses TLS while this node does not, "
        + "a client connected to the peer port, or the network corrupts data"
    case .unknownVersion, .unknownKind, .reservedBits:
      "unsupported frame; check that the nodes run compatible versions"
    case .oversized(let length, let limit):
      "a frame of \(length) bytes exceeds the limit of \(limit)"
    case .damagedBody: "checksum mismatch; check the network"
    case .malformed(let kind, let error): "malformed \(kind) frame: \(error)"
    case .unexpected(let kind): "unexpected \(kind) frame"
    case .misdirected(let from, let to):
      """
      received a misdirected message from node \(from.number) to node \(to.number); check the \
      peer addresses
      """
    }
  }
}
