enum Limits {
  /// The most rules that one address may have. Each delays a takeover by a few milliseconds.
  static let rulesPerAddress = 16
}
