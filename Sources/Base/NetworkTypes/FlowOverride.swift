/// A balanced connection whose backend or source port differs from what the forwarding rule yields.
/// A standby needs it to continue the connection.
package struct FlowOverride: Hashable, Sendable {
  /// The largest encoded chunk of overrides. It fits in one packet to or from vipguard.
  package static let chunkBytes = 32 << 10

  package let listener: ListenerPort
  package let client: IPAddress
  package let clientPort: UInt16
  package let backend: PortForwardingRule.Target
  /// The source port that the backend sees.
  package let sourcePort: UInt16

  package init(
    _ listener: ListenerPort, client: IPAddress, clientPort: UInt16,
    backend: PortForwardingRule.Target, sourcePort: UInt16
  ) {
    (self.listener, self.client, self.clientPort) = (listener, client, clientPort)
    (self.backend, self.sourcePort) = (backend, sourcePort)
  }
}
