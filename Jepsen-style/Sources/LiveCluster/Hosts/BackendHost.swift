/// A machine without Quoin that serves a balancer's connections.
struct BackendHost: Sendable {
  /// On a second network of the hosts, without a route to the clients.
  static let inside = [1, 2].map { BackendHost(number: $0, isDirect: false) }
  /// On the clients' network, and set up for direct server return.
  static let direct = [3, 4].map { BackendHost(number: $0, isDirect: true) }
  static let all = inside + direct
  static let insideBridge = "inside"
  /// Not the port of the hosts' own server, which could otherwise respond in a backend's place.
  static let port: UInt16 = 80

  let number: Int
  let isDirect: Bool

  var namespace: String { "quoin-b\(number)" }
  var address: String { "10.\(isDirect ? 77 : 79).0.24\(number)" }
  var ipv6Address: String { "fd77::24\(number)" }
  var mac: String { "02:00:0b:00:00:0\(number)" }
  var otherMAC: String { "02:00:0b:00:01:0\(number)" }
  /// The service addresses on its loopback interface.
  var sharedAddresses: [String] {
    isDirect ? TestAddress.allCases.filter(\.isDirect).map(\.rawValue) : []
  }

  static func createAll() throws(HarnessError) {
    try TestNetworkTopology.bridges.addBridge(insideBridge)
    for host in all { try host.create() }
  }

  private func create() throws(HarnessError) {
    let bridge = isDirect ? TestNetworkTopology.publicBridge : Self.insideBridge
    let host = try NetworkNamespace.create(named: namespace)
    try TestNetworkTopology.bridges.connect(
      host, port: "backend\(number)", bridge: bridge, mac: mac, addresses: [address + "/24"])
    guard isDirect else { return }
    try host.sh(
      """
      cd /proc/sys/net
      echo 1 >ipv4/conf/all/arp_ignore; echo 2 >ipv4/conf/all/arp_announce
      echo 1 >ipv4/conf/eth0/arp_notify; echo 1 >ipv6/conf/eth0/ndisc_notify
      ip address add \(ipv6Address)/64 dev eth0 nodad
      for ip in \(sharedAddresses.joined(separator: " ")); do ip address add $ip dev lo; done
      """)
  }
}
