internal import AdminSupport
internal import Glibc
internal import LinuxNetwork
internal import NetworkTypes

/// Manages the systemd unit that keeps a balancer's host from routing other traffic.
struct RoutingFilterSetup {
  private static let unit = "quoin-no-routing.service"
  private static let path = "/etc/systemd/system/" + unit

  /// The path of vipguard.
  let program: String
  let transaction: NodeSetupUndoLog

  /// Call before enabling forwarding for `families`.
  /// - Parameter allowsRouting: if nil, the host keeps routing the families that it routes now.
  /// - Returns: Those of `families` that remain unfiltered.
  func apply(
    for families: [IPAddress.Family], networks: [IPNetwork], allowsRouting: Bool?
  ) async throws(CommandFailure) -> [IPAddress.Family] {
    let previous = try Self.installed()
    guard allowsRouting != true else {
      if previous != nil { try await remove() }
      return families
    }
    var filtered = previous?.families ?? []
    for family in families {
      let isForwarding = try ForwardingSetup.isForwarding(family)
      if allowsRouting == false || !isForwarding { filtered.append(family) }
    }
    // On a host that forwards, an interface outside the networks may be a container bridge.
    let scope = try ForwardingSetup.isForwarding(.v4) || previous != nil ? networks : nil
    let names: [String]
    do { names = try HostInterface.names(on: scope) } catch { throw CommandFailure("\(error)") }
    let interfaces = (previous?.interfaces ?? []) + names.filter(RoutingFilter.canList)
    if let filter = RoutingFilter(families: filtered, interfaces: interfaces) {
      try await install(filter, replacing: previous)
    }
    return families.filter { !filtered.contains($0) }
  }

  private static func installed() throws(CommandFailure) -> RoutingFilter? {
    guard access(path, F_OK) == 0 else { return nil }
    let lines = try TextFileReader.contents(of: path).split(separator: "\n")
    let words = lines.first { $0.hasPrefix("ExecStart=") }?.split(separator: " ") ?? []
    guard let filter = RoutingFilter(arguments: words.dropFirst(2).map(String.init)) else {
      throw CommandFailure(
        "\(path) has no valid ExecStart line; delete the file, and run kvctl setup --balancer "
          + "--routing off")
    }
    return filter
  }

  private func install(_ filter: RoutingFilter, replacing previous: RoutingFilter?)
    async throws(CommandFailure)
  {
    if previous == nil {
      transaction.onUndo { try RoutingFilter.remove() }
    } else if filter != previous {
      transaction.onUndo { try await SystemdController.control("try-restart", Self.unit) }
    }
    try await transaction.changeUnitFiles { () throws(CommandFailure) in
      try transaction.write(text(for: filter), to: Self.path)
    }
    try await transaction.enable(Self.unit)
    try await transaction.recordStopped(Self.unit)
    try await transaction.control(filter == previous ? "start" : "restart", Self.unit)
  }

  private func remove() async throws(CommandFailure) {
    transaction.onUndo { try await SystemdController.control("enable", "--now", Self.unit) }
    try await transaction.control("disable", "--now", Self.unit)
    try await transaction.changeUnitFiles { () throws(CommandFailure) in
      try transaction.remove(Self.path)
    }
    guard !transaction.isDryRun else { return }
    do { try RoutingFilter.remove() } catch { throw CommandFailure("\(error)") }
  }

  private func text(for filter: RoutingFilter) -> String {
    ServiceAddressHostSetup.notice + """
      [Unit]
      Description=Quoin: keeps this host from routing between its networks
      ConditionFileIsExecutable=\(program)
      DefaultDependencies=no
      After=systemd-modules-load.service nftables.service
      Wants=network-pre.target
      Before=network-pre.target
      StartLimitIntervalSec=0

      [Service]
      Type=notify
      ExecStart=\(program) \(RoutingFilter.flag) \(filter.arguments.joined(separator: " "))
      Restart=always
      RestartSec=1s
      # After a rollback, vipguard may not know the option.
      RestartPreventExitStatus=2
      CapabilityBoundingSet=CAP_NET_ADMIN
      NoNewPrivileges=yes
      ProtectSystem=strict
      RestrictAddressFamilies=AF_UNIX AF_NETLINK

      [Install]
      WantedBy=sysinit.target

      """
  }
}
