enum Limits {
  /// The size of a manifest. 256 addresses, each with 1,000 IPv6 backends, take 14 MB.
  static let fileBytes = 32 << 20
  /// The values in a manifest after aliases are expanded, which can multiply a small file.
  static let values = 1_000_000
  /// A backend is at depth 6. The rest is room for merge keys.
  static let depth = 16
  /// The errors that one run reports. After these, most are repetitions.
  static let reportedProblems = 20
  /// The pause between attempts to take an address that another holder is still releasing.
  static let retryInterval = Duration.milliseconds(200)
  /// Changes to users and roles that are copied at once, as each command rehashes the whole table.
  static let authChangesPerCommand = 500
}
