/// A client and the server that it should reach.
enum ClientPath: Hashable, Sendable {
  /// From the client host to an address of Quoin.
  case client(TestAddress)
  /// From the container behind a host to an address of Quoin.
  case container(Int, TestAddress)
  /// From the client host to a host's own address.
  case inbound(Int)
  /// From the container behind a host to a server outside the cluster.
  case outbound(Int)

  static func all(to addresses: [TestAddress]) -> [ClientPath] {
    // The containers have no IPv6, and a source address is only for backends.
    let ipv4 = addresses.filter { !$0.isIPv6 && $0 != .siteSource }
    return addresses.map(client)
      + SharedHost.all.map(\.number).flatMap { host in
        [inbound(host), outbound(host)] + ipv4.map { container(host, $0) }
      }
  }

  var namespace: String {
    switch self {
    case .client(.siteSource): BackendHost.inside[0].namespace
    case .client, .inbound: TestNetworkTopology.client
    case .container(let host, _), .outbound(let host): SharedHost(number: host).container
    }
  }

  var target: TestAddress? {
    switch self {
    case .client(let address), .container(_, let address): address
    case .inbound, .outbound: nil
    }
  }

  var server: String {
    switch self {
    case .client(let address), .container(_, let address): address.rawValue
    case .inbound(let host): TestNetworkTopology.publicAddress(host)
    case .outbound: TestNetworkTopology.observerAddress
    }
  }

  var label: String { "\(namespace) to \(target?.label ?? server)" }
}
