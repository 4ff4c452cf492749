/// What kvctl reads or keeps at most.
enum Limits {
  /// Bytes of a value or a transaction read from a file: what one entry of the log can hold
  /// (EntryFormat.payloadLimit); the server's own, lower limits answer for themselves.
  static let inputBytes = 16 << 20
}
