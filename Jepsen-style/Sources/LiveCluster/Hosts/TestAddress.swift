/// An address that the host nemesis disturbs and the observer checks.
enum TestAddress: String, CaseIterable, Sendable {
  case vip = "10.77.0.100"
  case plain = "10.77.0.101"
  case groupMember = "fd77::101"
  case tcpBalancer = "10.77.0.102"
  case udpBalancer = "10.77.0.103"
  case unit = "10.77.0.104"
  /// Three balancers, whose backends are on a second network.
  case site = "10.77.0.105"
  case siteSource = "10.79.0.105"
  case directIPv4 = "10.77.0.106"
  case directIPv6 = "fd77::106"

  struct Listener {
    let port: UInt16
    var isUDP = false
    var hasAffinity = false
  }

  /// The address under which status lists this one.
  var primary: TestAddress { [.groupMember: .plain, .siteSource: .site][self] ?? self }
  var isIPv6: Bool { self == .groupMember || self == .directIPv6 }
  var isDirect: Bool { self == .directIPv4 || self == .directIPv6 }

  /// The address counts as reachable only if all of these respond.
  var listeners: [Listener] {
    let (tcp, udp) = (Listener(port: port), Listener(port: port, isUDP: true))
    return switch self {
    case .vip, .plain, .groupMember, .tcpBalancer, .unit, .siteSource: [tcp]
    case .udpBalancer: [udp]
    case .site: [tcp, udp, Listener(port: 443, hasAffinity: true)]
    case .directIPv4: [tcp, udp]
    case .directIPv6: [Listener(port: port, hasAffinity: true), udp]
    }
  }

  var port: UInt16 {
    switch self {
    case .vip: TestNetworkTopology.clientPort
    case .plain, .groupMember: SharedHost.serverPort
    // A source address has no service, so the kernel's reset from a closed port is the response.
    case .siteSource: 9
    case .tcpBalancer, .udpBalancer, .site, .directIPv4, .directIPv6: BackendHost.port
    case .unit: 5432
    }
  }

  /// The eligible hosts. A service address has two, so that a takeover tests a known standby.
  var hosts: [Int] {
    switch self {
    case .vip: [1, 2, 3]
    case .plain, .groupMember, .site, .siteSource: [1, 2]
    case .tcpBalancer, .unit, .directIPv4: [2, 3]
    case .udpBalancer, .directIPv6: [3, 1]
    }
  }

  /// The kvctl commands that define the address.
  var definition: [String] {
    let nodes = "--nodes " + hosts.map(String.init).joined(separator: ",")
    let check = "--check http://127.0.0.1:\(port)/ --interval 500ms --fall 2"
    let backends = "--backends \(TestNetworkTopology.observerAddress):\(SharedHost.serverPort)"
    let (add, set) = ("address add \(rawValue) \(nodes)", "address set \(rawValue) \(nodes)")
    return switch self {
    case .vip, .groupMember, .siteSource: []
    case .plain: ["\(add) --name web --group \(Self.groupMember.rawValue) \(check)"]
    case .tcpBalancer: ["balancer add shop \(rawValue):\(port) \(backends)", set]
    case .udpBalancer: ["balancer add dns \(rawValue):\(port) --udp \(backends)", set]
    case .unit: ["\(add) --name db --unit db.service", "\(set) \(check)"]
    case .site: balancers("--source \(Self.siteSource.rawValue)", BackendHost.inside) + [set]
    case .directIPv4, .directIPv6: balancers("--mode direct", BackendHost.direct) + [set]
    }
  }

  private func balancers(_ options: String, _ hosts: [BackendHost]) -> [String] {
    let backends = hosts.map { (isIPv6 ? "[\($0.ipv6Address)]" : $0.address) + ":\(port)" }
    return listeners.enumerated().map { number, listener in
      let endpoint = (isIPv6 ? "[\(rawValue)]" : rawValue) + ":\(listener.port)"
      return "balancer add \("\(self)".lowercased())-\(number) '\(endpoint)' \(options) "
        + "--backends '\(backends.joined(separator: ","))'\(listener.isUDP ? " --udp" : "")"
        + (listener.hasAffinity ? " --affinity client" : "")
    }
  }

  var label: String { "\(rawValue) (\(self))" }
}
