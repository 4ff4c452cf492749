/// kvctl's input size limits.
enum Limits {
  /// Maximum bytes of a value or transaction read from a file: the capacity of one log entry
  /// (`EntryFormat.payloadLimit`). The server enforces its own lower limits.
  static let inputBytes = 16 << 20
  /// Maximum number of service addresses in each section of `kvctl status`, to fit one screen.
  static let statusAddresses = 5
}
