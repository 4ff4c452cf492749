internal import NIOCore
internal import PeerProtocol

enum Limits {
  /// Queued frames are combined into one socket write until it reaches this many bytes. The size
  /// matches one AppendEntries batch (about 1 MiB). Larger writes would only delay the heartbeats
  /// queued after them.
  static let writeBatch = 1 << 20

  /// The write buffer's high-water mark, in bytes. Above it, frames stay in the outbox, where
  /// urgent frames can overtake bulk data. It equals `writeBatch`, so that NIO buffers one batch
  /// while the kernel sends the previous one.
  static let writeBufferHigh = 1 << 20
  static let writeBufferLow = 256 << 10

  /// Maximum number of accepted connections with an unfinished handshake. It lets members reconnect
  /// at the same time, but keeps non-members from exhausting file descriptors.
  static let pendingHandshakes = 64

  /// Maximum number of incoming peer connections: three for each of 256 members, doubled because
  /// old and new connections overlap during a reconnect.
  static let incoming = 1536

  /// Maximum number of `PeerWithNewerMembership`s, and of remembered handshake rejections. It
  /// equals the maximum cluster size, and keeps non-members from exhausting memory.
  static let provisionalPeers = 256

  /// Maximum bytes per socket read, a quarter of a 1 MiB AppendEntries batch.
  static let readBuffer = 256 << 10

  /// The maximum encoded size of one frame body.
  static let frameBody = PeerProtocol.Limits.frameBody
  static let handshakeBody = PeerProtocol.Limits.handshakeBody
}
