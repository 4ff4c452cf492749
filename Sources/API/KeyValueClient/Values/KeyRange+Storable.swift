public import ClientProtocol

// These overloads are disfavored relative to the `Bytes` ones. Otherwise longer expressions that
// use `Bytes` fail to type-check.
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
