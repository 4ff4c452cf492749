import KeyValueClient
import NetworkTypes
import RaftTypes
import Testing

@testable import ClusterAdmin

@Suite("Reaching a node while nobody holds the VIP")
struct OutageEndpointTests {
  private static let cluster = ClusterID(0xab, epoch: 1)
  private let vip = Endpoint(host: "10.0.0.100", port: 7379)
  private let nodes = (1...3).map { Endpoint(host: "10.0.0.\($0)", port: 7379) }

  /// - Parameter listeners: each socket's endpoint, and the number of the process that owns it.
  private func locator(
    _ listeners: [(Endpoint, UInt64)], installed: (endpoint: Endpoint, vips: [Endpoint])? = nil,
    isPrivileged: Bool = true
  ) throws -> LocalNodeLocator {
    let sockets = try listeners.map { endpoint, owner in
      TCPListener(
        address: try #require(IPAddress(endpoint.host)), port: endpoint.port, inode: owner)
    }
    return LocalNodeLocator(
      sockets: sockets, installed: installed, isPermanent: { !"\($0)".hasSuffix("100") },
      directory: { isPrivileged ? "n\($0.inode)" : nil })
  }

  @Test("the node's own address is found in any order of sockets", arguments: [false, true])
  func order(isReversed: Bool) throws {
    let both = isReversed ? [vip, nodes[1]] : [nodes[1], vip]
    let root = try locator(both.map { ($0, 1) })
    for endpoints in [both, [vip], [vip] + nodes, nodes] {
      #expect(root.nodes(at: endpoints) == [nodes[1]])
    }
    #expect(root.nodes(at: [nodes[0]]).isEmpty)
    #expect(try locator(both.map { ($0, 1) }, isPrivileged: false).nodes(at: both) == [nodes[1]])
  }

  @Test("an IPv6 VIP leads to the node, which keeps the endpoint's TLS setting")
  func secureIPv6() throws {
    let vip = try #require(Endpoint("https://[fd00::100]:7379"))
    let own = try #require(Endpoint("https://[fd00::2]:7379"))
    #expect(try locator([(vip, 1), (own, 1)]).nodes(at: [vip]) == [own])
  }

  @Test("the installed node is found on another port, while it starts, and by any user")
  func installed() throws {
    let own = Endpoint(host: "10.0.0.2", port: 7401)
    let running: [(Endpoint, UInt64)] = [(vip, 1), (own, 1)]
    for listeners in [running, []] {
      let user = try locator(listeners, installed: (own, [vip]), isPrivileged: false)
      for endpoints in [[vip], [vip, own], [own]] { #expect(user.nodes(at: endpoints) == [own]) }
      #expect(user.nodes(at: [nodes[0]]).isEmpty)
    }
  }

  @Test("the node of another cluster on this machine is not taken for the VIP's")
  func twoNodes() throws {
    let listeners: [(Endpoint, UInt64)] = [(nodes[0], 1), (vip, 2), (nodes[1], 2)]
    #expect(try locator(listeners).nodes(at: [vip]) == [nodes[1]])
    #expect(try locator(listeners).nodes(at: nodes) == [nodes[0], nodes[1]])
    #expect(try locator(listeners, isPrivileged: false).nodes(at: [vip]).isEmpty)
  }

  @Test("a silent VIP is replaced by the local node, or by the saved members of the same cluster")
  func fallback() {
    let saved = SavedClusterContext.Members(cluster: Self.cluster.fullName, endpoints: nodes)
    func select(local: [Endpoint], _ responding: [Endpoint: ClusterID]) -> [Endpoint]? {
      EndpointFallback([vip], local: local, saved: saved).select { endpoints, _ in
        endpoints.map {
          responding[$0].map { .success($0) } ?? .failure(HTTPTransportError.timedOut)
        }
      }
    }
    let all = Dictionary(uniqueKeysWithValues: nodes.map { ($0, Self.cluster) })
    let others = [nodes[0]: ClusterID(0xcd, epoch: 1), nodes[1]: ClusterID(0xab, epoch: 2)]
    #expect(select(local: [nodes[1]], [vip: Self.cluster, nodes[1]: Self.cluster]) == nil)
    #expect(select(local: [nodes[1]], all) == [nodes[1]])
    #expect(select(local: [], all) == nodes)
    #expect(select(local: [nodes[1]], [nodes[2]: Self.cluster]) == [nodes[2]])
    #expect(select(local: [], others) == nil)
  }

  @Test("an endpoint that rejects a certificate, or hides its cluster, has responded")
  func noFallback() {
    let rejection = HTTPTransportError.tlsRejected("expired")
    for reply in [Result<ClusterID?, any Error>.failure(rejection), .success(nil)] {
      let found = EndpointFallback([vip], local: nodes, saved: nil).select { endpoints, _ in
        endpoints.map { $0 == vip ? reply : .success(Self.cluster) }
      }
      #expect(found == nil)
    }
  }

  @Test("nothing is probed if there is no other endpoint to use")
  func noAlternative() {
    let found = EndpointFallback([vip] + nodes, local: [nodes[1]], saved: nil).select { _, _ in
      Issue.record("the endpoints were probed")
      return []
    }
    #expect(found == nil)
  }
}
