public import ClientProtocol

// Each of these stands beside one for bytes that is preferred where both fit: without that, longer
// expressions written for bytes no longer compile.
extension KeyRange {
  /// The range of one key, whether it exists or not.
  @_disfavoredOverload
  public static func key(_ key: some Storable) -> KeyRange { .key(key.storedBytes) }

  /// Every key that begins with `prefix`.
  @_disfavoredOverload
  public static func prefix(_ prefix: some Storable) -> KeyRange { .prefix(prefix.storedBytes) }

  /// Every key from `start` on that is less than `end`, in byte order.
  public static func keys(from start: some Storable, before end: some Storable) -> KeyRange {
    KeyRange(start: start.storedBytes, end: .before(end.storedBytes))
  }
}
