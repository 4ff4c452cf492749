import GuardProtocol
import NetworkTypes
import RaftTypes
import Testing

/// Sample values shared by the guard tests.
enum GuardFixtures {
  static let address = "10.77.0.100"

  static func hardware(_ last: UInt8) throws -> HardwareAddress {
    try #require(HardwareAddress(bytes: [2, 0, 0, 0, 0, last]))
  }

  static func interfaceAddress(_ address: String = address) throws -> GuardHello.InterfaceAddress {
    .init(address: try #require(IPAddress(address)), interface: "eth0")
  }

  static func hello(
    cluster: UInt64 = 1, _ addresses: [String] = [address], lifetime: UInt8 = 60
  ) throws -> GuardHello {
    GuardHello(
      cluster: ClusterID(cluster, epoch: 1), node: NodeID(1),
      addresses: try addresses.map(interfaceAddress),
      lifetimeSeconds: lifetime, port: 7379)
  }

  static func ip(_ text: String = address) throws -> IPAddress { try #require(IPAddress(text)) }

  static func network(_ text: String) throws -> IPNetwork { try #require(IPNetwork(text)) }

  /// The handshake of a service address whose interface the guard chooses.
  static func serve(_ addresses: [String] = [address]) throws -> GuardRequest {
    .serve(
      GuardHello(
        cluster: ClusterID(1, epoch: 1), node: NodeID(1),
        addresses: try addresses.map { .init(address: try ip($0), interface: nil) },
        lifetimeSeconds: 2, port: 7379))
  }

  static func update(_ others: [String]) throws -> GuardRequest {
    .update(try #require(serve([address] + others).hello))
  }

  static func overrides(_ count: UInt16, to backend: String = "10.77.0.41") throws -> [FlowOverride]
  {
    let (client, backend) = (try ip("192.0.2.7"), try ip(backend))
    return (0..<count).map {
      FlowOverride(
        ListenerPort(80, isUDP: false), client: client, clientPort: $0,
        backend: .init(backend, port: 8080), sourcePort: $0)
    }
  }

  static func balancer(to backend: String = "10.77.0.40", port: UInt16 = 80, source: String? = nil)
    throws -> PortForwardingRule
  {
    var rule = PortForwardingRule(
      port: port, isUDP: false, seed: 1, targets: [.init(try ip(backend), port: 8080)],
      buckets: Array(repeating: 0, count: PortForwardingRule.bucketCount))
    rule.source = try source.map(ip)
    return rule
  }
}
