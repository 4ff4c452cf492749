internal import AdminSupport
internal import ClusterBootstrap
internal import Glibc
internal import NodeConfig
internal import PosixStorage
internal import WriteAheadLog

/// Prepares a systemd host for service addresses (floating IPs). Writes the root-owned files that
/// specify the allowed networks, IP forwarding, and the systemd units that the cluster may start.
struct ServiceAddressHostSetup {
  /// The systemd units that the cluster is allowed to start on this host.
  let units: [String]
  let enablesForwarding: Bool
  /// The path of vipguard.
  let program: String
  let transaction: NodeSetupUndoLog

  private static let guardOptions = "/etc/quoin/vipguard.env"
  static let notice = "# Written by kvctl setup.\n"

  private var unitSetup: ManagedUnitSetup {
    ManagedUnitSetup(program: program, transaction: transaction)
  }

  /// Throws unless every systemd unit in `units` is installed.
  func check() async throws(CommandFailure) {
    guard SystemdController.isPresent || units.isEmpty && !enablesForwarding else {
      throw CommandFailure("--unit and --balancer require systemd", status: .usage)
    }
    try await unitSetup.check(units)
  }

  /// Writes the allowed networks to the vipguard helper's options file, enables IP forwarding if
  /// requested, and permits the cluster to run the systemd units in `units`.
  func apply(_ configuration: ConfigurationFile) async throws(CommandFailure) {
    let networks = configuration[.addressesNetworks]?.filter { !$0.isWhitespace }
    let options = Self.notice + (networks.map { "VIPGUARD_OPTIONS=--networks \($0)\n" } ?? "")
    if (try? TextFileReader.contents(of: Self.guardOptions)) ?? Self.notice != options {
      transaction.onUndo {
        try await SystemdController.control("try-restart", SystemdController.guardUnit)
      }
      try transaction.write(options, to: Self.guardOptions)
      try await SystemdController.control("try-restart", SystemdController.guardUnit)
    }
    if enablesForwarding { try enableForwarding(v6: networks?.contains(":") == true) }
    for unit in units { try await unitSetup.allow(unit) }
  }

  /// Enables IP forwarding and the `nf_conntrack_tcp_be_liberal` sysctl. While a floating IP is on
  /// another host, the sequence numbers of its TCP connections advance. Without that sysctl, this
  /// host would drop the packets of those connections when the address moves back.
  private func enableForwarding(v6: Bool) throws(CommandFailure) {
    let keys =
      ["net/ipv4/ip_forward", "net/netfilter/nf_conntrack_tcp_be_liberal"]
      + (v6 ? ["net/ipv6/conf/all/forwarding"] : [])
    try transaction.write(Self.notice + "nf_conntrack\n", to: "/etc/modules-load.d/quoin.conf")
    try transaction.write(
      Self.notice + keys.map { "\($0) = 1\n" }.joined(), to: "/etc/sysctl.d/50-quoin.conf")
    // The kernel overwrites these sysctls whenever the global forwarding sysctl changes, so a
    // rollback restores them after the global one.
    var dependents = ["net/ipv4/conf/all/accept_redirects"]
    for directory in ["net/ipv4/conf"] + (v6 ? ["net/ipv6/conf"] : []) {
      let files = PosixFileSystem(root: "/proc/sys/" + directory, access: .readOnly)
      let interfaces = ((try? files.list("")) ?? []).filter { $0 != "all" }
      dependents += interfaces.map { "\(directory)/\($0)/forwarding" }
    }
    for key in dependents + keys {
      guard let old = Self.sysctl(key) else { continue }
      transaction.onUndo {
        if let new = Self.sysctl(key), new != old { try Self.setSysctl(key, to: old) }
      }
    }
    for key in keys {
      do throws(CommandFailure) { try Self.setSysctl(key, to: "1") } catch {
        // Ignore a failure to set the netfilter sysctl: the nf_conntrack module may not be loaded
        // until the first load balancer is created.
        guard key.contains("netfilter") else { throw error }
      }
    }
  }

  /// Nil if the kernel has no such setting.
  private static func sysctl(_ key: String) -> String? {
    try? TextFileReader.contents(of: "/proc/sys/" + key)
  }

  private static func setSysctl(_ key: String, to value: String) throws(CommandFailure) {
    let file = open("/proc/sys/" + key, O_WRONLY | O_CLOEXEC)
    defer { close(file) }
    guard file >= 0, write(file, value, value.utf8.count) == value.utf8.count else {
      throw CommandFailure("cannot set /proc/sys/\(key): \(String(cString: strerror(errno)))")
    }
  }
}
