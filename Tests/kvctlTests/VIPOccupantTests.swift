import KeyValueClient
import NetworkTypes
import NodeConfig
import Synchronization
import Testing

@testable import ClusterAdmin

@Suite("Another cluster at a new cluster's VIP")
struct VIPOccupantTests {
  private func candidates(_ vip: String, clientPort: UInt16 = 7379) throws -> [String] {
    let text = "listen: {client: '10.0.0.1:\(clientPort)'}\nvip: {\(vip)}\n"
    let vips = try ConfigurationFile(text: text).vipEndpoints
    return VIPOccupant.candidates(at: vips, clientPort: clientPort).map(\.description)
  }

  @Test("every VIP is probed at its own port, the client port and the standard port")
  func ports() throws {
    for list in ["'10.0.0.100,fd00::100'", "[10.0.0.100/32, 'fd00::100/128']"] {
      #expect(
        try candidates("mode: interface, address: \(list)")
          == ["10.0.0.100:7379", "[fd00::100]:7379"])
    }
    #expect(
      try candidates("mode: command, address: 10.0.0.100, port: 443", clientPort: 7401)
        == ["10.0.0.100:443", "10.0.0.100:7401", "10.0.0.100:7379"])
    #expect(try candidates("address: '127.0.0.100:7379'") == ["127.0.0.100:7379"])
    #expect(try candidates("mode: none, address: '127.0.0.100:7379'").isEmpty)
  }

  @Test("a node that responds only after a failover is found")
  func failover() async {
    let endpoints: [Endpoint] = [7401, 7379].map { Endpoint(host: "10.0.0.100", port: $0) }
    let attempts = Atomic(0)
    let found = await VIPOccupant.find(at: endpoints, for: .seconds(600)) { endpoint in
      guard endpoint.port == 7379, attempts.add(1, ordering: .relaxed).newValue > 2 else {
        return nil
      }
      return VIPOccupant(endpoint: endpoint, requiresTLS: false)
    }
    #expect(found?.endpoint == endpoints[1])
    #expect(await VIPOccupant.find(at: endpoints, for: .zero) { _ in nil } == nil)
  }
}
