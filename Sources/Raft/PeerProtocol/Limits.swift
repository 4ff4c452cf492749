internal import EntryFormat

/// Size limits of the peer protocol.
package enum Limits {
  /// Maximum frame body size in bytes. The largest frame is an `Append` with about 1 MiB of entries
  /// plus one maximum-size entry. Twice the maximum payload covers that, with a margin for
  /// membership entries, whose sizes are only estimated during batching.
  package static let frameBody = 2 * EntryFormat.payloadLimit

  /// Longest `host:port`, in bytes: a DNS name has at most 253.
  static let address = 300

  /// Maximum handshake body in bytes. About 70 bytes plus an address are used; the rest is
  /// reserved. Bounds the memory that an unidentified peer can consume.
  package static let handshakeBody = 1024

  /// The size in bytes of the ECDSA P-256 signature in a `SignedAddressReleaseNotice`. Also used as
  /// the maximum body size of the signed frame.
  static let signature = 64

  /// Exclusive upper bound for decoded terms, indexes, rounds, sizes and durations (2^62 ns is 146
  /// years). Larger values are rejected so that later arithmetic cannot overflow.
  package static let number: UInt64 = 1 << 62

  /// The maximum number of priority frames in an outbox. Each frame is under 200 bytes. An
  /// event-loop iteration produces only a few per peer, so a connection must be blocked for seconds
  /// to reach this limit, and by then the oldest frames are stale.
  package static let priorityFrames = 1024

  /// Maximum bytes of bulk frames queued in an `Outbox`. Equal to the largest frame, so that any
  /// frame fits in an empty outbox.
  package static let bulkBytes = FrameFormat.headerSize + frameBody

  /// Maximum TCP connections in one `VIPConnectionUpdate`, the same as in one message to the
  /// vipguard helper. At 8 bytes each for IPv4 and 20 for IPv6, sending an update takes at most 0.2
  /// ms at 1 Gbit/s.
  package static let flows = 1024

  /// The maximum number of client TCP connections tracked per address. It is four times a node's
  /// default connection limit and takes about 1.5 MiB. Clients beyond this limit detect a failover
  /// only through their own timeouts.
  package static let maxTrackedFlows = 16 * flows

  /// Maximum total size and number of call frames (forwarded requests, status requests and their
  /// replies) queued in an `Outbox`. The size fits the largest frame, and the number is several
  /// times a node's concurrent clients.
  package static let callBytes = FrameFormat.headerSize + frameBody
  package static let callFrames = 16_384

  /// An `Outbox` accepts replies to forwarded requests until its queued requests and replies total
  /// this many bytes. The limit is higher than `callBytes`, because a rejected request is retried,
  /// whereas a rejected reply is lost and its client times out. It is large enough for one commit
  /// to produce 64 full pages of results at once.
  package static let replyBytes = 256 << 20
}
