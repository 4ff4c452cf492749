/// The packets that a host must let through to serve an address.
package struct ServiceTraffic: Hashable, Sendable {
  package let address: IPAddress
  package let port: UInt16
  package let isUDP: Bool
  /// The name of the interface on which clients' packets arrive.
  package let interface: String
  /// The servers that the packets are forwarded to. Empty if this host answers them itself.
  package let backends: [PortForwardingRule.Target]
  /// The address to which the backends reply.
  package let source: IPAddress
  /// Whether this host passes the packets on unchanged. `backends` is then empty.
  package var isDirect = false

  package init(
    to address: IPAddress, port: UInt16, isUDP: Bool, on interface: String,
    backends: [PortForwardingRule.Target], source: IPAddress? = nil
  ) {
    (self.address, self.port, self.isUDP) = (address, port, isUDP)
    (self.interface, self.backends, self.source) = (interface, backends, source ?? address)
  }
}
