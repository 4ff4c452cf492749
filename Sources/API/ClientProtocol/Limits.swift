internal import Determinism

/// Bounds of the binary forms. They only keep damaged or hostile bytes from costing memory or
/// stack: what a client may store is limited more tightly by `SizeLimits`.
enum Limits {
  /// The one version that is written and read.
  static let formatVersion: UInt8 = 1
  /// Longest key or value, in bytes: the longest payload of an entry.
  static let bytes = 16 << 20
  /// Longest host:port or message, in bytes; a message may quote a key.
  static let text = 64 << 10
  /// Transactions within transactions: each level costs a few stack frames when it is read and
  /// applied; etcd's clients nest one or two.
  static let nesting = 8
  /// Comparisons and steps of one command, all levels together: eight times what the API admits by
  /// default.
  static let steps = 1024
  /// Items of a page: a page is bounded by its bytes, and an item has at least this many.
  static let itemBytes = 33
  /// Claims of the virtual IP that are remembered: a person's view of the last moves.
  static let claims = 64
  /// Longest time that a claim of the virtual IP may say it lasts: a kernel's lifetime of an
  /// address is seconds.
  static let linger = TimeSpan.seconds(60)
  /// Service addresses of a cluster: a hundred have been measured, and the guard keeps some
  /// descriptors for each.
  static let services = 256
  /// Past holds of a service address that are remembered, for people.
  static let pastHolds = 16
  /// Longest time for which a node may answer for a service address after it last asked.
  static let serviceLinger = TimeSpan.seconds(120)
  /// Leases in one command: those of a whole large client, renewed together.
  static let leases = 10_000
  /// Longest name of an operation or of a lock, in bytes.
  static let name = 1024
  /// Longest name of a user or a role, in bytes.
  static let userName = 128
  /// Longest salt or key of a password's record, in bytes.
  static let secret = 64
  /// Changes of rights in one command.
  static let rightsChanges = 1000
  /// Nodes in a status: more than any cluster has.
  static let nodes = 256
  /// Further addresses of a group: a guard holds eight on one connection.
  static let groupedAddresses = 7
  /// Backends of a balancer, and the largest weight. Their product bounds the bucket table's cost.
  static let backends = 64
  static let backendWeight: UInt8 = 32
}
