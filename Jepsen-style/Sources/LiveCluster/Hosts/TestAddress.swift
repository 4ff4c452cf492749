/// An address that the host nemesis disturbs and the observer checks.
enum TestAddress: String, CaseIterable, Sendable {
  case vip = "10.77.0.100"
  case plain = "10.77.0.101"
  case groupMember = "fd77::101"
  case tcpBalancer = "10.77.0.102"
  case udpBalancer = "10.77.0.103"
  case unit = "10.77.0.104"

  /// The address under which status lists this one.
  var primary: TestAddress { self == .groupMember ? .plain : self }

  var port: UInt16 {
    switch self {
    case .vip: TestNetworkTopology.clientPort
    case .plain, .groupMember: SharedHost.serverPort
    case .tcpBalancer, .udpBalancer: 80
    case .unit: 5432
    }
  }

  /// The eligible hosts. A service address has two, so that a takeover tests a known standby.
  var hosts: [Int] {
    switch self {
    case .vip: [1, 2, 3]
    case .plain, .groupMember: [1, 2]
    case .tcpBalancer, .unit: [2, 3]
    case .udpBalancer: [3, 1]
    }
  }

  /// The kvctl commands that define the address.
  var definition: [String] {
    let nodes = "--nodes " + hosts.map(String.init).joined(separator: ",")
    let check = "--check http://127.0.0.1:\(port)/ --interval 500ms --fall 2"
    let backends = "--backends \(TestNetworkTopology.observerAddress):\(SharedHost.serverPort)"
    let (add, set) = ("address add \(rawValue) \(nodes)", "address set \(rawValue) \(nodes)")
    return switch self {
    case .vip, .groupMember: []
    case .plain: ["\(add) --name web --group \(Self.groupMember.rawValue) \(check)"]
    case .tcpBalancer: ["balancer add shop \(rawValue):\(port) \(backends)", set]
    case .udpBalancer: ["balancer add dns \(rawValue):\(port) --udp \(backends)", set]
    case .unit: ["\(add) --name db --unit db.service", "\(set) \(check)"]
    }
  }

  var label: String { "\(rawValue) (\(self))" }
}
