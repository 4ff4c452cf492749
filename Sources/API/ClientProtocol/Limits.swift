/// Decoding limits, which keep corrupt or malicious input from exhausting memory or stack.
/// `SizeLimits` has the tighter limits on stored data.
enum Limits {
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
}
