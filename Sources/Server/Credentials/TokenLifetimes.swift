/// How long login tokens last, in milliseconds. The defaults cover a working day.
package struct TokenLifetimes: Sendable {
  /// The lifetime of a token from `/v1/login`.
  package var fixed: UInt64 = 12 * 3_600_000
  /// How long a token of etcd's API may be unused.
  package var idle: UInt64 = 12 * 3_600_000

  package init() {}

  /// What a renewal grants beyond `idle`, and thus the interval between a busy token's renewals.
  var margin: UInt64 { idle / 4 }
}
