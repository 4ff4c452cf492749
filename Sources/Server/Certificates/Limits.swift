package import FoundationEssentials

/// Certificate validity periods and size limits.
package enum Limits {
  static let day: TimeInterval = 86_400

  /// The validity period of a generated CA certificate, long enough that it never expires in an
  /// unattended cluster.
  static let caValidity: TimeInterval = 20 * 365 * day

  /// The validity period of a node certificate. It is short enough to limit how long a stolen
  /// certificate works, and long enough for a node to be offline for months.
  static let nodeValidity: TimeInterval = 180 * day

  /// A node renews its certificate this long before expiry, leaving two months to fix a clock or
  /// disk problem.
  static let renewalWindow: TimeInterval = 60 * day

  /// How long before expiry the node warns about certificates that it cannot renew.
  package static let expiryWarningWindow: TimeInterval = 30 * day

  static let maxClockSkew: TimeInterval = 3600

  /// The maximum size of a certificate or key file. A typical chain is a few KiB.
  static let fileBytes = 1 << 20

  /// The maximum number of subject alternative names that a renewed certificate copies from the
  /// previous one.
  static let inheritedNames = 32

  /// How long a join token is valid.
  package static let tokenValidity: TimeInterval = 3600
}
