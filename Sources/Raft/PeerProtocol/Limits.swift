internal import EntryFormat

/// Every bound of this module, with its derivation.
package enum Limits {
  /// Longest frame body, in bytes. The longest is an `Append`: a batch of about 1 MiB that ends
  /// with an entry of the largest payload. Twice that payload holds it, with room for membership
  /// entries, whose sizes are estimated when batches are cut.
  package static let frameBody = 2 * EntryFormat.payloadLimit

  /// Longest `host:port`, in bytes: a DNS name has at most 253.
  static let address = 300

  /// Maximum handshake body in bytes. About 70 bytes plus an address are used; the rest is
  /// reserved. Bounds the memory that an unidentified peer can consume.
  package static let handshakeBody = 1024

  /// The size of a release notice's ECDSA P-256 signature. The signed frame is shorter.
  static let signature = 64

  /// Exclusive upper bound for decoded terms, indexes, rounds, sizes and durations (2^62 ns is 146
  /// years). Larger values are rejected so that later arithmetic cannot overflow.
  package static let number: UInt64 = 1 << 62

  /// Maximum priority frames in an outbox, each under 200 bytes. An event-loop iteration produces a
  /// few per peer, so this covers seconds of a blocked connection, after which they are stale.
  package static let priorityFrames = 1024

  /// Bytes of bulk Raft frames an outbox holds: the largest frame must fit into an empty outbox.
  package static let bulkBytes = FrameFormat.headerSize + frameBody

  /// Connections in one update of flows: as many as one message to a guard may name. At 8 bytes
  /// each for IPv4, and 20 for IPv6, an update costs a network of 1 Gbit/s at most 0.2 ms.
  package static let flows = 1024

  /// Maximum tracked connections per address (about 1.5 MiB), four times a node's default
  /// connection limit. Further clients detect a failover through their own timeouts.
  package static let flowsKept = 16 * flows

  /// Bytes and number of calls (forwards, status and their replies) an outbox holds: the largest
  /// frame must fit into an empty outbox; the number is several times the clients a node serves at
  /// once.
  package static let callBytes = FrameFormat.headerSize + frameBody
  package static let callFrames = 16_384

  /// Up to this many bytes of calls, an outbox still takes the response to a forwarded request. A
  /// rejected request is sent again, but a rejected response is lost, and the client of an applied
  /// write times out. One commit can produce many responses at once: this is 64 full pages.
  package static let replyBytes = 256 << 20
}
