public import ClientProtocol

// Where both fit, those for bytes are preferred: KeyRange+Storable.swift says why.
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
  /// The value itself.
  @_disfavoredOverload
  public static func value(_ value: some Storable) -> Self { .value(value.storedBytes) }
}
