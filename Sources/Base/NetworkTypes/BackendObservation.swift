/// What a host's kernel shows about one backend of a load balancer.
package struct BackendObservation: Hashable, Sendable {
  package let listener: ListenerPort
  package let backend: PortForwardingRule.Target
  /// Nil on a standby, and while the traffic is unknown.
  package var traffic: BackendTraffic?
  /// Why this host cannot forward to the backend. For a local backend in NAT mode, it applies only
  /// if the backend is registered through the store.
  package var problem: String?
  /// Whether the backend's address belongs to this host.
  package var isLocal = false
  /// Whether the backend is routed through another interface than that of the source address.
  package var isOffSourceLink = false

  package init(_ listener: ListenerPort, _ backend: PortForwardingRule.Target) {
    (self.listener, self.backend) = (listener, backend)
  }
}

/// A backend's traffic through one holder. The byte counts start at zero with each takeover.
package struct BackendTraffic: Hashable, Sendable {
  /// Open TCP connections, or recent UDP flows.
  package var connections: UInt64 = 0
  package var bytesToBackend: UInt64 = 0
  /// Zero in direct mode, where replies bypass the holder.
  package var bytesFromBackend: UInt64 = 0

  package init() {}
}
