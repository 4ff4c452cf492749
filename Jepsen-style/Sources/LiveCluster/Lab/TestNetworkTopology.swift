package import KeyValueClient

/// The names and addresses in the network of the local test cluster (`NamespaceTestCluster`).
///
/// Each host is a network namespace with two links: `eth0` to the public bridge, for clients and
/// the VIP, and `eth1` to the private bridge, for peer traffic. The bridges have their own
/// namespace, so the machine's network is never changed and deleting the namespaces removes
/// everything.
package struct TestNetworkTopology: Equatable, Sendable {
  /// Host numbers, starting at 1. Node K runs on host K.
  package let hosts: [Int]
  /// kvnode's timing profile: `lan` or `lan-fast`.
  package let profile: String
  /// Whether the cluster is configured with a VIP.
  package let hasVIP: Bool
  /// Whether the vipguard helper is deliberately broken, to prove that the test detects two hosts
  /// holding the VIP.
  package let isNegativeControl: Bool

  /// Returns nil unless the timing profile exists and there are 1 to 9 hosts. Nine is the maximum
  /// because each host's number is used as the last digit of its addresses.
  package init?(
    hosts: Int, profile: String, hasVIP: Bool = true, isNegativeControl: Bool = false
  ) {
    guard (1...9).contains(hosts), Self.profiles.contains(profile) else { return nil }
    self.hosts = Array(1...hosts)
    self.profile = profile
    self.hasVIP = hasVIP
    self.isNegativeControl = isNegativeControl
  }

  package static let profiles = ["lan", "lan-fast"]
  /// The network namespace in which clients run.
  package static let client = "quoin-cl"
  static let clientAddress = "10.77.0.200"
  static let clientMAC = "02:00:0a:4d:00:c8"
  /// The network namespace in which `kvctl vip observe` monitors the VIP. No nodes or clients run
  /// there.
  package static let observer = "quoin-ob"
  static let observerAddress = "10.77.0.250"
  static let observerMAC = "02:00:0a:4d:00:fa"
  /// The network namespace that contains the bridges and the bridge end of every veth pair.
  package static let bridgeNamespace = "quoin-sw"
  package static let publicBridge = "public"
  package static let privateBridge = "private"

  package static func host(_ number: Int) -> String { "quoin-h\(number)" }
  package static func publicAddress(_ host: Int) -> String { "10.77.0.1\(host)" }
  package static func privateAddress(_ host: Int) -> String { "10.78.0.1\(host)" }
  /// Returns the MAC address of the host's client-facing interface. Its last digit is the host
  /// number.
  package static func hardwareAddress(_ host: Int) -> String { "02:00:0a:4d:00:1\(host)" }
  /// Returns the name of the host's port on the public bridge.
  package static func publicPort(_ host: Int) -> String { "pub-h\(host)" }
  /// Returns the name of the host's port on the private bridge.
  package static func privatePort(_ host: Int) -> String { "priv-h\(host)" }

  /// The subnet of the client-facing bridge. Service addresses (floating IPs) are also in this
  /// subnet.
  package static let network = "10.77.0.0/24"
  /// The networks allowed for service addresses. Scenarios that need 256 addresses or IPv6 add the
  /// hosts to the second or third. The last is for backends.
  static let serviceNetworks = network + ",10.77.2.0/23,fd77::/64,10.79.0.0/24"
  /// The cluster's VIP, which serves requests on `clientPort`.
  package static let virtualAddress = "10.77.0.100"
  package static let clientPort: UInt16 = 7379
  package static let peerPort: UInt16 = 7380

  /// The client endpoint: the VIP, or the first node if there is no VIP.
  package var endpoint: Endpoint {
    Endpoint(
      host: hasVIP ? Self.virtualAddress : Self.publicAddress(1), port: Self.clientPort)
  }

  package static func node(_ host: Int) -> Endpoint {
    Endpoint(host: publicAddress(host), port: clientPort)
  }

  static func privateNode(_ host: Int) -> Endpoint {
    var endpoint = Endpoint(host: privateAddress(host), port: clientPort)
    endpoint.isSecure = true
    return endpoint
  }

  /// How long a node may keep a service address (floating IP) without renewing its lease on it. The
  /// values are the documented ones for each timing profile.
  var sublease: Duration { .milliseconds(profile == "lan-fast" ? 480 : 1800) }

  var namespaces: [String] {
    [Self.bridgeNamespace, Self.client, Self.observer] + hosts.map(Self.host)
  }

  /// The names of all network namespaces that a test cluster of the maximum size (nine hosts) uses.
  /// They are used to find namespaces left by earlier runs.
  static var allNamespaces: [String] {
    TestNetworkTopology(hosts: 9, profile: profiles[0])?.namespaces ?? []
  }
}

extension TestNetworkTopology {
  /// The topology as text, as stored in the file `plan` in the test cluster's directory.
  var text: String {
    "\(hosts.count) \(profile) \(hasVIP ? "address" : "none") "
      + (isNegativeControl ? "broken\n" : "honest\n")
  }

  init?(text: String) {
    let fields = text.split { $0.isWhitespace }.map(String.init)
    guard fields.count == 4, let count = Int(fields[0]) else { return nil }
    self.init(
      hosts: count, profile: fields[1], hasVIP: fields[2] == "address",
      isNegativeControl: fields[3] == "broken")
  }
}
