import NodeConfig
import RaftTypes
import Testing

@testable import QuoinServer

@Suite("A replica's position in cluster.founders")
struct ReplicaDiscoverySettingsTests {
  private func replicas(_ name: String, _ overrides: [String: String] = [:]) throws
    -> ReplicaDiscoverySettings?
  {
    let settings = [
      "cluster.founders": "q-0.peers.ns, q-1.peers.ns, q-2.peers.ns", "cluster.secret": "/secret",
      "listen.client": "0.0.0.0:1", "listen.peer": "0.0.0.0:2", "node.name": name,
    ]
    return try ReplicaDiscoverySettings(
      ConfigurationValues(file: nil, settings: settings.merging(overrides) { $1 }))
  }

  @Test(
    "the host name gives the ID and the address",
    arguments: [("q-0", 1), ("q-2.peers.ns.svc", 3), ("q-3", 4), ("q-10", 11)])
  func located(name: String, id: UInt64) throws {
    let found = try #require(try replicas(name))
    #expect(found.id == NodeID(id) && found.isFounder == (id <= 3))
    #expect(found.own.peerAddress == "q-\(id - 1).peers.ns:2")
    #expect(found.successors.first?.clientAddress == "q-3.peers.ns:1")
  }

  @Test("a replica that could take another's place, or skip TLS, does not start")
  func rejected() {
    let cases: [(String, [String: String])] = [
      ("other-3", [:]), ("q", [:]), ("q-1", ["node.id": "3"]), ("extra", ["node.id": "2"]),
      ("q-0", ["cluster.founders": "q-0,q-0"]), ("q-0", ["cluster.founders": "q-0:7380"]),
      ("q-0", ["cluster.founders": ""]), ("q-0", ["tls.members": "off"]),
    ]
    for (name, settings) in cases {
      #expect(throws: ConfigurationError.self, "\(name) \(settings)") {
        try replicas(name, settings)
      }
    }
  }
}
