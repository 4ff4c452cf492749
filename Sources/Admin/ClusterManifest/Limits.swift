enum Limits {
  /// The size of a manifest. 256 addresses, each with 1,000 IPv6 backends, take 14 MB.
  static let fileBytes = 32 << 20
  /// The values in a manifest after aliases are expanded, which can multiply a small file.
  static let values = 1_000_000
  /// A backend is at depth 6. The rest is room for merge keys.
  static let depth = 16
  /// The most entries that a cluster accepts in each section. They are checked before the entries
  /// are read, because planning takes quadratic time.
  static let entries = ["addresses": 256, "roles": 1000, "users": 10_000, "quotas": 4096]
  /// The items of any other list. The longest that a cluster accepts is a role's permissions.
  static let listItems = 1000
  /// The errors that one run reports. After these, most are repetitions.
  static let reportedProblems = 20
  /// The pause between attempts to take an address that another holder is still releasing.
  static let retryInterval = Duration.milliseconds(200)
  /// Changes to users and roles that are copied at once, as each command rehashes the whole table.
  static let authChangesPerCommand = 500
}
