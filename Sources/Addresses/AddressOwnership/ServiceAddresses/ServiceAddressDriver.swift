package import ClientProtocol

/// The I/O interface for service addresses, implemented by vipguard, health checks and hooks, or by
/// the simulator. Results arrive as `ServiceAddressEvent`s.
package protocol ServiceAddressDriver: AnyObject {
  /// Sets the addresses whose health the host must report.
  func update(_ entries: [ServiceAddressEntry])
  func perform(_ action: ServiceAddressAction)
  func receive(_ update: BalancerUpdate)
}
