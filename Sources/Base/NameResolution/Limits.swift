package import NIOCore

package enum Limits {
  /// How long a connection waits for a lookup if the name's last addresses are known. A working
  /// name server on the local network responds well within it.
  package static let lookupTimeout = TimeAmount.milliseconds(100)
  /// How often a kept name is looked up again, and how often after a failure.
  static let refreshInterval = TimeAmount.seconds(30)
  static let retryInterval = TimeAmount.seconds(5)
  /// The most addresses of one name that are used.
  static let addressesPerName = 16
}
