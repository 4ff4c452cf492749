/// The bounds of this module.
enum Limits {
  /// Bytes of a snapshot that are copied to a stream at a time.
  static let copiedBytes = 1 << 20
}
