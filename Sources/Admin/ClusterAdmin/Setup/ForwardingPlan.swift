internal import NetworkTypes

/// The sysctls that `kvctl setup --balancer` sets, in order.
///
/// Enabling IPv6 forwarding makes the kernel delete the routes from router advertisements, and
/// ignore further ones, on every interface whose `accept_ra` is not 2. The plan preserves which
/// interfaces accept them. systemd-networkd and NetworkManager set `accept_ra` to 0 and process
/// advertisements themselves, whatever the forwarding sysctl says.
struct ForwardingPlan {
  /// An interface's IPv6 sysctls. "default" stands for interfaces that are created later.
  struct Interface {
    let name: String
    var acceptRA: Int
    let isForwarding: Bool

    var key: String { "net/ipv6/conf/\(name)/accept_ra" }
  }

  /// While an address is on another host, the sequence numbers of its TCP connections advance.
  /// Without this sysctl, the host would drop their packets when the address moves back.
  static let liberalTracking = "net/netfilter/nf_conntrack_tcp_be_liberal"
  /// A comment for the sysctl file. A file that enables IPv6 forwarding but lacks this comment was
  /// written without preserving `accept_ra`, and needs repair.
  private static let comment = "# accept_ra comes first, or forwarding deletes advertised routes.\n"

  let families: [IPAddress.Family]
  /// The interfaces to configure, each with its desired `accept_ra` value.
  let interfaces: [Interface]

  /// - Parameter ipv6: the present state, or nil to forward only IPv4.
  /// - Parameter previous: the file that an earlier setup wrote.
  init(ipv6: [Interface]?, previous: SysctlFile) {
    families = ipv6 == nil ? [.v4] : [.v4, .v6]
    let needsRepair =
      Self.families(in: previous).contains(.v6) && !previous.text.contains(Self.comment)
    let previousDefault = previous.values["net/ipv6/conf/default/accept_ra"]
    var planned = (ipv6 ?? []).filter { $0.acceptRA != 0 }
    for (index, interface) in planned.enumerated() {
      let wasAccepting = previous.values[interface.key] ?? previousDefault == 2
      if !interface.isForwarding || wasAccepting || needsRepair { planned[index].acceptRA = 2 }
    }
    // An interface that ignores advertisements must not inherit a new default at the next boot.
    let acceptsByDefault = planned.contains { $0.name == "default" && $0.acceptRA == 2 }
    interfaces = planned.filter { $0.acceptRA == 2 || acceptsByDefault }
  }

  static func families(in file: SysctlFile) -> [IPAddress.Family] {
    [.v4, .v6].filter { file.values[key(for: $0)] == 1 }
  }

  static func key(for family: IPAddress.Family) -> String {
    family == .v4 ? "net/ipv4/ip_forward" : "net/ipv6/conf/all/forwarding"
  }

  /// The sysctls to set to 1, after those of `interfaces`.
  var switches: [String] { families.map(Self.key) + [Self.liberalTracking] }

  /// The sysctl.d file. Keys use slashes so that interface names may contain dots, and a leading
  /// "-" ignores a missing interface. udev applies an interface's line when it appears.
  var text: String {
    // The format would read these characters as a separator or a pattern.
    let lines = interfaces.filter { !$0.name.contains(where: "=*?[\\".contains) }
      .map { "-\($0.key) = \($0.acceptRA)\n" }
    return ServiceAddressHostSetup.notice + (families.contains(.v6) ? Self.comment : "")
      + (lines + switches.map { "\($0) = 1\n" }).joined()
  }
}
