public import ClientProtocol

// These overloads are disfavored relative to the `Bytes` ones. Otherwise longer expressions that
// use `Bytes` fail to type-check.
extension Put {
  @_disfavoredOverload
  public init(
    key: some Storable, value: some Storable, lease: LeaseID? = nil, wantsPrevious: Bool = false
  ) {
    self.init(
      key: key.storedBytes, value: value.storedBytes, lease: lease, wantsPrevious: wantsPrevious)
  }
}

extension Comparison.Target {
  /// Compares the key's value.
  @_disfavoredOverload
  public static func value(_ value: some Storable) -> Self { .value(value.storedBytes) }
}
