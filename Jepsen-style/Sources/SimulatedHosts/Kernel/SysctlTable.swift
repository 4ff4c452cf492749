internal import NetworkTypes

/// The sysctls that decide whether a host with one interface answers, forwards and keeps routes.
struct SysctlTable {
  enum Setting: Int, CaseIterable {
    case forwardingV4, linkForwardingV4, forwardingV6, acceptRA, disableIPv6
    case arpIgnore, linkARPIgnore, liberalTracking

    func key(interface: String) -> String {
      switch self {
      case .forwardingV4: "net/ipv4/ip_forward"
      case .linkForwardingV4: "net/ipv4/conf/\(interface)/forwarding"
      case .forwardingV6: "net/ipv6/conf/all/forwarding"
      case .acceptRA: "net/ipv6/conf/\(interface)/accept_ra"
      case .disableIPv6: "net/ipv6/conf/\(interface)/disable_ipv6"
      case .arpIgnore: "net/ipv4/conf/all/arp_ignore"
      case .linkARPIgnore: "net/ipv4/conf/\(interface)/arp_ignore"
      case .liberalTracking: "net/netfilter/nf_conntrack_tcp_be_liberal"
      }
    }
  }

  private var values = Setting.allCases.map { $0 == .acceptRA ? 1 : 0 }
  private var keys: [String] = []

  init(interface: String) { rename(to: interface) }

  subscript(setting: Setting) -> Int {
    get { values[setting.rawValue] }
    set {
      // Linux copies the global setting to the interfaces only when it changes.
      if setting == .forwardingV4, self[setting] != newValue { self[.linkForwardingV4] = newValue }
      values[setting.rawValue] = newValue
    }
  }

  func setting(named key: String) -> Setting? { keys.firstIndex(of: key).flatMap(Setting.init) }

  mutating func rename(to interface: String) {
    keys = Setting.allCases.map { $0.key(interface: interface) }
  }

  /// Gives a recreated interface the defaults.
  mutating func resetInterface() {
    self[.linkForwardingV4] = self[.forwardingV4]
    (self[.acceptRA], self[.disableIPv6], self[.linkARPIgnore]) = (1, 0, 0)
  }

  func forwards(_ family: IPAddress.Family) -> Bool {
    self[family == .v4 ? .linkForwardingV4 : .forwardingV6] != 0
  }

  /// Whether the host replies to neighbor requests for an address in its subnet.
  func resolves(_ family: IPAddress.Family) -> Bool {
    let mode = max(self[.arpIgnore], self[.linkARPIgnore])
    return family == .v4 ? mode != 8 : self[.disableIPv6] == 0
  }

  /// A forwarding host drops the default route that a router has advertised, unless accept_ra is 2.
  var keepsAdvertisedRoute: Bool { self[.acceptRA] > self[.forwardingV6] }
}
