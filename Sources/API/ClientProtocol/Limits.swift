internal import Determinism

/// Decoding limits, which keep corrupt or malicious input from exhausting memory or stack.
/// `SizeLimits` has the tighter limits on stored data.
enum Limits {
  /// The only supported encoding version.
  static let formatVersion: UInt8 = 1
  /// Longest key or value, in bytes: the longest payload of an entry.
  static let bytes = 16 << 20
  /// Longest host:port or message, in bytes; a message may quote a key.
  static let text = 64 << 10
  /// Maximum transaction nesting depth. Each level costs a few stack frames to decode and apply;
  /// etcd clients use one or two.
  static let nesting = 8
  /// Maximum number of comparisons and steps in a command, across all nesting levels: eight times
  /// the API's default limit.
  static let steps = 1024
  /// Minimum encoded size of a key-value pair, in bytes. Bounds the item count of a page by its
  /// size.
  static let itemBytes = 33
  /// Number of virtual IP claims retained, so that operators can see recent failovers.
  static let claims = 64
  /// Maximum `linger` of a virtual IP claim. Kernel address lifetimes are on the order of seconds.
  static let linger = TimeSpan.seconds(60)
  /// Maximum number of service addresses in a cluster. Measured with 100; the guard process keeps
  /// several file descriptors for each.
  static let services = 256
  /// Number of past assignments of a service address retained for operators.
  static let pastAssignments = 16
  /// Maximum time a node may keep serving a service address after its last renewal request.
  static let serviceLinger = TimeSpan.seconds(120)
  /// Maximum number of leases in a command, enough for a large client to renew all its leases at
  /// once.
  static let leases = 10_000
  /// Maximum length of an idempotency key or lock name, in bytes.
  static let name = 1024
  /// Longest name of a user or a role, in bytes.
  static let userName = 128
  /// Maximum length of the salt or key in a password hash, in bytes.
  static let secret = 64
  /// Maximum number of user and role changes in a command.
  static let authChanges = 1000
  /// Maximum number of nodes in a status response; larger than any real cluster.
  static let nodes = 256
  /// Maximum number of additional addresses in a group. The guard process holds eight per
  /// connection.
  static let groupedAddresses = 7
  /// Maximum number of load balancer backends. Multiplied by `backendWeight`, this bounds the cost
  /// of the bucket table.
  static let backends = 64
  static let backendWeight: UInt8 = 32
}
