enum Limits {
  /// The maximum size of a manifest. 256 addresses, each with 1,000 IPv6 backends, take 14 MB.
  static let fileBytes = 32 << 20
  /// The maximum number of YAML values after expanding aliases, which can multiply a small file.
  static let values = 1_000_000
  /// The maximum YAML nesting depth. A backend is at depth 6; the rest is room for merge keys.
  static let depth = 16
  /// The most entries that a cluster accepts in each section. They are checked before the entries
  /// are read, because planning takes quadratic time.
  static let entries = ["addresses": 256, "roles": 1000, "users": 10_000, "quotas": 4096]
  /// The maximum length of any other list. The longest valid one is a role's permissions.
  static let listItems = 1000
  /// The maximum number of errors that one run prints. Further ones are mostly repetitions.
  static let reportedProblems = 20
  /// The pause between attempts to take an address that another holder is still releasing.
  static let retryInterval = Duration.milliseconds(200)
  /// The number of user and role changes per command when filling a `ScratchStore`. They are
  /// batched because each command rehashes the whole table.
  static let authChangesPerCommand = 500
  /// The text of a keepalived.conf, counting every include and substitution, which can multiply it.
  static let keepalivedBytes = 4 << 20
  /// The lines of a keepalived.conf that are not blank: enough for thousands of real servers.
  static let keepalivedLines = 100_000
  /// keepalived's own limit is 1,024 bytes. Substituting parameters takes quadratic time.
  static let keepalivedLineBytes = 4096
  /// The files that one keepalived.conf may include, and its include lines.
  static let includes = 1000
  /// The braces and wildcards in an include's pattern, each of which multiplies the work.
  static let includeWildcards = 6
  /// The virtual servers that are translated: as many as a cluster can have balancers.
  static let virtualServers = 4096
}
