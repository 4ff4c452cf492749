internal import AdminSupport
internal import ClusterBootstrap
internal import Glibc
internal import GuardProtocol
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
  private static let systemd = "/etc/systemd/system"
  private static let notice = "# Written by kvctl setup.\n"

  /// Throws unless every systemd unit in `units` is installed.
  func check() async throws(CommandFailure) {
    guard SystemdController.isPresent || units.isEmpty && !enablesForwarding else {
      throw CommandFailure("--unit and --balancer require systemd", status: .usage)
    }
    for unit in units where try await !SystemdController.isInstalled(unit) {
      throw CommandFailure("--unit \(unit) is not installed; nothing was changed", status: .usage)
    }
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
    for unit in units { try await allow(unit) }
  }

  private func allow(_ unit: String) async throws(CommandFailure) {
    let holder = "quoin-hold-" + String(unit.dropLast(8).map { $0 == "@" ? "_" : $0 })
    let permit = SystemdUnitPaths.permit(of: unit)
    let files = [
      "\(holder).socket": """
      [Unit]
      Description=Quoin: lets the cluster run \(unit)

      [Socket]
      ListenSequentialPacket=\(SystemdUnitPaths.path(of: unit))
      SocketUser=\(SystemdController.user)
      SocketMode=0600
      Accept=yes
      MaxConnections=1

      [Install]
      WantedBy=sockets.target
      """,
      "\(holder)@.service": """
      [Unit]
      Description=Quoin: runs \(unit) while this host holds its address
      Before=\(SystemdController.unit)
      CollectMode=inactive-or-failed

      [Service]
      ExecStart=\(program) --hold \(unit)
      StandardInput=socket
      StandardOutput=journal
      WatchdogSec=1s
      WatchdogSignal=SIGKILL
      Nice=-20
      OOMScoreAdjust=-900
      # For a holder that died or hung.
      ExecStopPost=-rm -f \(permit)
      ExecStopPost=-systemctl kill --quiet --signal=KILL \(unit)
      ExecStopPost=-systemctl stop --no-block \(unit)
      """,
      "\(unit).d/50-quoin.conf": "[Unit]\nConditionPathExists=\(permit)\nStartLimitIntervalSec=0",
    ]
    // Record whether the systemd unit is running, so that a rollback can restart it. kvnode will
    // stop the unit on taking control of it.
    if !unit.hasSuffix("@.service") { try await transaction.recordRunning(unit) }
    try await transaction.changeUnitFiles { () throws(CommandFailure) in
      for (name, text) in files {
        try transaction.write(Self.notice + text + "\n", to: "\(Self.systemd)/\(name)")
      }
    }
    let socket = "\(holder).socket"
    try await transaction.enable(socket)
    guard try await SystemdController.state(of: socket) == .inactive else { return }
    transaction.onUndo {
      try await SystemdController.control("stop", socket, "\(holder)@*.service")
      unlink(SystemdUnitPaths.path(of: unit))
    }
    try await SystemdController.control("start", socket)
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
