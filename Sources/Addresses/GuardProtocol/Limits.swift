/// Message size limits. Both ends run on one host and are built together; the limits keep a bug in
/// one from exhausting the other's memory.
package enum Limits {
  /// The only supported protocol version. A guard left running across an upgrade uses it to reject
  /// an incompatible kvnode.
  static let version: UInt8 = 1
  /// Addresses of one node. A cluster has one, or one of each family; eight leave room for a few
  /// networks and keep every answer short.
  package static let addresses = 8
  /// Longest name of an interface: IFNAMSIZ of linux/if.h is 16 with its terminator.
  static let interfaceBytes = 15
  /// Maximum length of an error message; longer ones are truncated.
  static let textBytes = 512
  /// Maximum connections per `tickle` packet. Longer lists are split.
  package static let flows = 1024
  /// Maximum size of a release notice, which is one peer frame.
  package static let releaseNoticeBytes = 256
  /// Maximum recipients of a release notice; more than a cluster has voters.
  package static let releaseNoticeSockets = 32
  /// Maximum request size: `flows` IPv6 flows of 37 bytes each, plus the header.
  package static let requestBytes = 40 << 10
  /// Maximum reply size: `addresses` statuses, each with an error message.
  package static let replyBytes = 8 << 10
  /// The kernel counts lifetimes in whole seconds and may be 0.36 s late; one second would end
  /// between two renewals of a slow machine.
  package static let lifetimeSeconds: ClosedRange<UInt8> = 2...60
  /// Backends of a balancer; each costs a rule.
  static let targets = 64
}
