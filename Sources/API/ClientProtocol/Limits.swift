internal import Determinism

/// Decoding limits, which keep corrupt or malicious input from exhausting memory or stack.
/// `SizeLimits` has the tighter limits on stored data.
enum Limits {
  /// The only supported encoding version.
  static let formatVersion: UInt8 = 1
  /// Maximum size of a decoded key or value, in bytes. Equal to the maximum payload of a log entry.
  static let bytes = 16 << 20
  /// Maximum length of a decoded endpoint or error message, in bytes. It is large because a message
  /// may quote a key.
  static let text = 64 << 10
  /// Maximum transaction nesting depth. Each level costs a few stack frames to decode and apply;
  /// etcd clients use one or two.
  static let nesting = 8
  /// Maximum number of comparisons and steps in a command, across all nesting levels: eight times
  /// the API's default limit.
  static let steps = 1024
  /// Minimum encoded size of a key-value pair, in bytes. The decoder uses it to reject an item
  /// count that cannot fit in the remaining input.
  static let itemBytes = 33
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
  /// Maximum number of leases in a command, enough for a large client to renew all its leases at
  /// once.
  static let leases = 10_000
  /// Maximum length of an idempotency key or lock name, in bytes.
  static let name = 1024
  /// Maximum length of a user or role name, in bytes.
  static let userName = 128
  /// Maximum length of the salt or key in a password hash, in bytes.
  static let secret = 64
  /// Maximum number of user and role changes in a command.
  static let authChanges = 1000
  /// Maximum list lengths in an `AuthView`, equal to what the store admits.
  static let users = 10_000
  static let roles = 1000
  static let rolesPerUser = 100
  static let permissionsPerRole = 1000
  /// Maximum number of watch events or keys of a lease in a reply. The store's pages are smaller.
  static let pageItems = 65_536
  /// Maximum number of nodes in a status response; larger than any real cluster.
  static let nodes = 256
  /// Maximum number of fields in a node's process information, with room for later releases.
  static let infoFields = 256
  /// The free disk space that a node needs beside its next snapshot: four log segments.
  static let diskReserve: UInt64 = 256 << 20
  /// How long a node must have run before a peer's failure to connect to it counts.
  static let reconnectSeconds: UInt64 = 3
  /// How long before a certificate's expiry the status warns: two weeks.
  static let certificateWarningSeconds: UInt64 = 14 * 86_400
  /// The least difference between clocks that the status reports. NTP stays far below it.
  static let clockSkewSeconds: Int64 = 2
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
