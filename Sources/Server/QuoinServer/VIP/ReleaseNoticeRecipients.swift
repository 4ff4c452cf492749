import BinaryCodec
import PeerProtocol

/// The peers that vipguard notifies when it releases this node's addresses after the node dies.
struct ReleaseNoticeRecipients {
  /// Returns the open peer sockets on which vipguard can send an address release notice.
  var sockets: () -> [Int32] = { [] }
  /// Encodes an address release notice in the format that peers accept from vipguard.
  var encode: (PeerFrame) -> [UInt8] = { frame in
    var writer = ByteWriter()
    frame.write(to: &writer)
    return writer.bytes
  }
}
