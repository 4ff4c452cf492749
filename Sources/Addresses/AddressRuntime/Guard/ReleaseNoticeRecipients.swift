internal import BinaryCodec
package import PeerProtocol

/// The peers that vipguard notifies when it releases this node's addresses after the node dies.
package struct ReleaseNoticeRecipients {
  /// Returns the open peer sockets on which vipguard can send an address release notice.
  var sockets: () -> [Int32] = { [] }
  /// Encodes an address release notice in the format that peers accept from vipguard.
  var encode: (PeerFrame) -> [UInt8] = { frame in
    var writer = ByteWriter()
    frame.write(to: &writer)
    return writer.bytes
  }

  init() {}

  package init(sockets: @escaping () -> [Int32], encode: @escaping (PeerFrame) -> [UInt8]) {
    (self.sockets, self.encode) = (sockets, encode)
  }
}
