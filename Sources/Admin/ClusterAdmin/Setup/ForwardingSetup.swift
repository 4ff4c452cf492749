internal import AdminSupport
internal import Glibc
internal import LinuxNetwork
internal import NetworkTypes

/// Enables IP forwarding for load balancers, now and at boot.
struct ForwardingSetup {
  private static let fileName = "50-quoin.conf"
  private static let path = "/etc/sysctl.d/" + fileName
  private static let ifquery = "/sbin/ifquery"

  private let plan: ForwardingPlan

  /// The IP versions for which this or an earlier setup has enabled forwarding.
  static func enabledFamilies() throws(CommandFailure) -> [IPAddress.Family] {
    ForwardingPlan.families(in: try SysctlFile(path: path))
  }

  /// Whether the kernel now forwards packets that arrive on some interface.
  static func isForwarding(_ family: IPAddress.Family) throws(CommandFailure) -> Bool {
    // An interface's IPv6 `forwarding` only selects router behavior in neighbor discovery.
    let (directory, setting) =
      family == .v4 ? ("net/ipv4/conf", "forwarding") : ("net/ipv6/conf", "force_forwarding")
    let names = try SysctlFile.names(in: "/proc/sys/" + directory).filter { $0 != "lo" }
    let keys = [ForwardingPlan.key(for: family)] + names.map { "\(directory)/\($0)/\(setting)" }
    return try keys.map(read).contains { ($0 ?? 0) != 0 }
  }

  var families: [IPAddress.Family] { plan.families }

  init(for networks: [IPNetwork]) throws(CommandFailure) {
    let needsIPv6 = networks.contains { $0.address.family == .v6 }
    plan = ForwardingPlan(
      ipv6: needsIPv6 ? try Self.ipv6Interfaces() : nil, previous: try SysctlFile(path: Self.path))
  }

  /// Throws if other configuration would set `accept_ra` back to 1 at the next boot.
  func check() async throws(CommandFailure) {
    let accepting = plan.interfaces.filter { $0.acceptRA == 2 }
    guard !accepting.isEmpty else { return }
    let overrides = try SysctlFile.overrides(of: Self.fileName)
    for interface in accepting {
      let advice: String
      if let override = overrides[interface.key], override.value == 1 {
        advice = "\(override.path) sets accept_ra to 1: change its line to \"\(interface.key) = 2\""
      } else if try await Self.isResetByIfupdown(interface.name) {
        advice =
          "ifupdown sets accept_ra to 1: put \"accept_ra 2\" under \"iface \(interface.name) "
          + "inet6\" in /etc/network/interfaces"
      } else {
        continue
      }
      throw CommandFailure(
        "with --balancer, this host would ignore IPv6 router advertisements after a reboot, "
          + "because \(advice); nothing was changed", status: .usage)
    }
  }

  func apply(in transaction: NodeSetupUndoLog) throws(CommandFailure) {
    try transaction.write(
      ServiceAddressHostSetup.notice + "nf_conntrack\n", to: "/etc/modules-load.d/quoin.conf")
    try transaction.write(plan.text, to: Self.path)
    // A rollback runs backward. It restores accept_ra last, because restoring any interface's
    // forwarding to 1 also deletes advertised routes.
    for key in try plan.interfaces.map(\.key) + dependentKeys() + plan.switches {
      guard let old = try Self.read(key) else { continue }
      transaction.onUndo { try Self.update(key, to: old) }
    }
    func set(_ key: String, to value: Int) throws(CommandFailure) {
      guard let old = try Self.read(key), old != value else { return }
      if !transaction.isDryRun { try Self.update(key, to: value) }
      transaction.report(.set, "\(key) to \(value)")
    }
    for interface in plan.interfaces { try set(interface.key, to: interface.acceptRA) }
    for family in plan.families { try set(ForwardingPlan.key(for: family), to: 1) }
    // Some containers cannot set it, and balancers work without it until an address moves back.
    try? set(ForwardingPlan.liberalTracking, to: 1)
  }

  /// The sysctls that the kernel overwrites when a host-wide forwarding sysctl changes.
  private func dependentKeys() throws(CommandFailure) -> [String] {
    var keys = ["net/ipv4/conf/all/accept_redirects"]
    for family in plan.families {
      let directory = family == .v4 ? "net/ipv4/conf" : "net/ipv6/conf"
      for name in try SysctlFile.names(in: "/proc/sys/" + directory) where name != "all" {
        keys += ["forwarding", "force_forwarding"].map { "\(directory)/\(name)/\($0)" }
      }
    }
    return keys
  }

  private static func ipv6Interfaces() throws(CommandFailure) -> [ForwardingPlan.Interface] {
    let names = try SysctlFile.names(in: "/proc/sys/net/ipv6/conf")
    guard !names.isEmpty else {
      throw CommandFailure(
        "--balancer cannot forward IPv6, which this kernel has disabled; pass only IPv4 "
          + "--networks; nothing was changed", status: .usage)
    }
    var interfaces: [ForwardingPlan.Interface] = []
    for name in names where name != "all" && name != "lo" {
      guard let acceptRA = try read("net/ipv6/conf/\(name)/accept_ra"),
        let forwarding = try read("net/ipv6/conf/\(name)/forwarding")
      else { continue }
      interfaces.append(.init(name: name, acceptRA: acceptRA, isForwarding: forwarding != 0))
    }
    return interfaces
  }

  /// Whether ifupdown sets `accept_ra` to 1 on the interface. That is the default for "inet6 dhcp"
  /// (interfaces(5)), and ifquery prints defaults too.
  private static func isResetByIfupdown(_ name: String) async throws(CommandFailure) -> Bool {
    guard access(ifquery, X_OK) == 0 else { return false }
    let options = try await ProgramOutput([ifquery, "--", name]).text
    return options.contains("accept_ra: 1") || options.contains("accept-ra: 1")
  }

  private static func read(_ key: String) throws(CommandFailure) -> Int? {
    do { return try Sysctl.read(key) } catch { throw CommandFailure("\(error)") }
  }

  /// Skips a sysctl whose interface or module is missing. Also skips one that has the value,
  /// because rewriting the IPv6 forwarding sysctl would overwrite that of every interface.
  private static func update(_ key: String, to value: Int) throws(CommandFailure) {
    guard let old = try read(key), old != value else { return }
    do { try Sysctl.write(key, value) } catch { throw CommandFailure("\(error)") }
  }
}
