internal import NIOCore
internal import PeerProtocol

enum Limits {
  /// Bytes of frames encoded into one write. An append batch is about 1 MiB; larger writes would
  /// only make a heartbeat wait longer behind what NIO already holds.
  static let writeBatch = 1 << 20

  /// Above this the channel is unwritable and frames stay in the outbox, where urgent ones overtake
  /// bulk ones. It equals one batch, so that one is in the kernel and one is ready.
  static let writeBufferHigh = 1 << 20
  static let writeBufferLow = 256 << 10

  /// Accepted connections without a handshake: enough for all members to reconnect at once, too few
  /// for non-members to exhaust the descriptors.
  static let pendingHandshakes = 64

  /// Accepted connections in all: three for each of 256 members, and as many again while newer
  /// ones replace them.
  static let incoming = 1536

  /// Non-members that are dialed back or remembered as rejected. Capped at the maximum cluster
  /// size, so that outsiders cannot exhaust memory.
  static let provisionalPeers = 256

  /// Largest read: four of them are one append batch.
  static let readBuffer = 256 << 10

  /// The maximum encoded size of one frame body.
  static let frameBody = PeerProtocol.Limits.frameBody
  static let handshakeBody = PeerProtocol.Limits.handshakeBody

  /// The maximum number of resolved addresses kept per host name.
  static let addresses = 16
}
