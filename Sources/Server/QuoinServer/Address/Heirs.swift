import BinaryCodec
import PeerProtocol

/// The members to which a guard says the last word of its node, when that is dead.
struct Heirs {
  /// The connections on which the guard can speak now.
  var sockets: () -> [Int32] = { [] }
  /// The bytes of such a word, as those members take it from a guard.
  var word: (PeerFrame) -> [UInt8] = { frame in
    var writer = ByteWriter()
    frame.write(to: &writer)
    return writer.bytes
  }
}
