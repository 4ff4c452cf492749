package import Determinism

/// Message size limits. Both ends run on one host; the limits keep a bug in
/// one from exhausting the other's memory.
package enum Limits {
  /// The first byte of a message.
  static let version: UInt8 = 1
  /// The first byte of a `GuardPacket`.
  static let packetVersion: UInt8 = 2
  /// Two conditions for each of 256 service addresses fit in one packet.
  static let messagesPerPacket = 512
  /// Maximum number of addresses in one handshake: a service address and its group.
  package static let addresses = 33

  /// Maximum number of VIPs. A cluster typically has one, or one per IP version.
  package static let vips = 8

  /// Maximum length of an interface name in bytes: IFNAMSIZ (16, linux/if.h) minus the NUL
  /// terminator.
  static let interfaceBytes = 15
  /// Maximum length of an error message; longer ones are truncated.
  static let textBytes = 512
  /// Maximum connections per `tickle` packet. Longer lists are split.
  package static let flows = 1024
  /// The maximum size of a release notice, the message that vipguard sends to a node's peers when
  /// kvnode dies. A notice is one frame of the peer protocol.
  package static let releaseNoticeBytes = 256
  /// The maximum number of peer sockets to which vipguard sends a release notice when kvnode dies.
  /// This exceeds the number of voters in a cluster.
  package static let releaseNoticeSockets = 32
  /// The maximum packet size. It fits the largest message, a `tickle` with `Limits.flows` IPv6
  /// connections of 38 bytes each.
  package static let packetBytes = 40 << 10
  /// The allowed range of an address's kernel lifetime. The kernel counts whole seconds and may
  /// expire an address 0.36 s late. The minimum is 2 because on a slow machine a one-second
  /// lifetime could expire between renewals.
  package static let lifetimeSeconds: ClosedRange<UInt8> = 2...60
  /// The most targets of a load balancer: 64 backends and a fallback. The rules of an address fit
  /// in one packet.
  static let targets = 65
  /// The most targets of a load balancer in the short encoding.
  static let maxShortEncodingTargets = 64
  /// The room for addresses in a heartbeat, which then fits the least MTU of IPv6.
  static let heartbeatEntryBytes = 1250
  package static let heartbeatInterval = TimeSpan.milliseconds(20)...TimeSpan.seconds(10)
  /// The most addresses in a `vouch` request: all service addresses.
  static let vouchedAddresses = 256
  /// The first byte of a `PinRecord`.
  static let pinRecordVersion: UInt8 = 1
  /// The first byte of a `FlowChunk`.
  static let flowChunkVersion: UInt8 = 1
  /// A chunk is restored in one step of a few milliseconds. With IPv6 it has 22 kB.
  package static let flowsPerChunk = 512
  /// The most flows in an address's copy. More would delay a takeover by over a second.
  package static let copiedFlows = 65_536
}
