internal import Determinism

/// Bounds on what the decoders accept.
enum Limits {
  /// Maximum length of a decoded endpoint or error message, in bytes. It is large because a message
  /// may quote a key.
  static let text = 64 << 10
  /// Maximum number of entries in `VIPClaimHistory`, from which operators can see the recent
  /// failovers of the virtual IP.
  static let claims = 64
  /// Maximum time a node may keep serving the virtual IP after it loses contact with a quorum.
  /// Kernel address lifetimes are on the order of seconds.
  static let releaseDelay = TimeSpan.seconds(60)
  /// Maximum number of service addresses in a cluster. The vipguard helper keeps several file
  /// descriptors open for each. Performance was measured with 100 addresses.
  static let services = 256
  /// Maximum number of past assignments kept in the history of a service address.
  static let pastAssignments = 16
  /// Maximum time a node may keep serving a service address after its last renewal request.
  static let serviceReleaseDelay = TimeSpan.seconds(120)
  /// Maximum length of an idempotency key or lock name, in bytes.
  static let name = 1024
  /// Maximum number of nodes in a status response; larger than any real cluster.
  static let nodes = 256
  /// Maximum number of checks of one address. Each may start a process every interval.
  static let checks = 8
  /// Maximum number of a check program's arguments. Together they also fit in `name` bytes.
  static let checkArguments = 32
  /// Maximum number of addresses grouped with a primary service address.
  static let groupedAddresses = 32
  /// Maximum number of load balancer backends. It bounds the cost of building the table that maps
  /// hash buckets to backends.
  static let backends = 64
  /// The table has 1,024 buckets, so a greater ratio of weights would have no effect.
  static let backendWeight: UInt16 = 1000
  /// The limits below feature level 6.
  static let groupedAddressesAtLevel5 = 7
  static let backendWeightAtLevel5: UInt16 = 32
  /// Maximum number of warnings in a load balancer's status, which is sent every second.
  static let balancerWarnings = 8
  /// Maximum number of addresses that have left a group without the holder's confirmation. It
  /// allows replacing the largest group twice in a row.
  static let retiredAddresses = 64
  /// Maximum number of failures in a `PathReport`: a whole group, and as many ports or backends.
  static let pathFailures = 64
}
