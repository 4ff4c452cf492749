package import ClientProtocol
internal import NetworkTypes

/// Clients with long-lived connections through load balancers. A connection breaks when one of its
/// packets reaches another backend, or arrives with another source port.
package final class ConnectionObserver {
  private let segment: SimulatedSegment
  private var connections: [(address: IPAddress, flow: FlowOverride)] = []

  package init(on segment: SimulatedSegment) { self.segment = segment }

  package var count: Int { connections.count }

  /// The clients use the same ports, so that NAT has to rewrite some.
  package func connect(to service: ServiceAddress) {
    let address = service.address
    guard let kernel = segment.destination(of: address) else { return }
    for balancer in service.options.balancers {
      for client in Limits.clientHosts {
        let client = SimulatedSegment.network(host: client, address.family).address
        let flows = Limits.clientPorts.compactMap {
          kernel.forward(from: client, port: $0, to: address, balancer.listener)
        }
        if balancer.hasClientAffinity, flows.contains(where: { $0.backend != flows[0].backend }) {
          kernel.context.reportViolation("no affinity: \(client) has two backends at \(address)")
        }
        connections += flows.map { (address, $0) }
      }
    }
    // A busy connection sends as soon as it learns of a new holder.
    segment.onAnnouncement = { [weak self] in _ = self?.send() }
  }

  /// Sends a packet on each connection, and returns how many were forwarded.
  package func send() -> Int {
    // In the order of opening, a new holder would rewrite the same ports by coincidence.
    connections.reversed().count { address, flow in
      guard let kernel = segment.destination(of: address),
        let found = kernel.forward(
          from: flow.client, port: flow.clientPort, to: address, flow.listener)
      else { return false }
      if found != flow {
        kernel.context.reportViolation(
          "broken connection: \(kernel.context.name) forwards \(flow) as \(found)")
      }
      return true
    }
  }
}
