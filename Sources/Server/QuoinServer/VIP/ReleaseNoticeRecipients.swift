import BinaryCodec
import PeerProtocol

/// The peers to which vipguard sends a release notice if this node dies.
struct ReleaseNoticeRecipients {
  /// The peer sockets that the guard can currently write to.
  var sockets: () -> [Int32] = { [] }
  /// Encodes a release notice in the form that peers accept from a guard.
  var encode: (PeerFrame) -> [UInt8] = { frame in
    var writer = ByteWriter()
    frame.write(to: &writer)
    return writer.bytes
  }
}
