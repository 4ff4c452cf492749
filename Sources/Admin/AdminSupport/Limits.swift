/// Resource limits of the AdminSupport module.
enum Limits {
  /// The maximum number of symbolic links followed when resolving an output path. Matches Linux's
  /// limit.
  static let symbolicLinks = 40
  /// The maximum size of a password file: four times the longest password that a node accepts.
  static let passwordInputBytes = 4096
}
