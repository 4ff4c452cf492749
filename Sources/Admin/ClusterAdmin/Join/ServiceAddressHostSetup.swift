internal import AdminSupport
internal import Glibc
internal import NetworkTypes
internal import NodeConfig
internal import PosixStorage

/// Prepares a systemd host for service addresses (floating IPs). Writes the root-owned files that
/// specify the allowed networks, IP forwarding, and the systemd units that the cluster may start.
struct ServiceAddressHostSetup {
  /// The systemd units that the cluster is allowed to start on this host.
  let units: [String]
  let enablesForwarding: Bool
  let allowsRouting: Bool?
  let allowsMounts: Bool
  /// Nil leaves it as it is.
  let allowsLocalBackends: Bool?
  /// The path of vipguard.
  let program: String
  let transaction: NodeSetupUndoLog
  let monitor: any ProgressMonitor

  static let notice = "# Written by kvctl setup.\n"

  private var unitSetup: ManagedUnitSetup {
    ManagedUnitSetup(program: program, allowsMounts: allowsMounts, transaction: transaction)
  }

  /// Throws if the host cannot be set up for `configuration` with `values` added to it.
  func check(_ configuration: NodeConfigFileEditor, with values: NodeConfigFileEditor.SettingValues)
    async throws(CommandFailure)
  {
    guard SystemdController.isPresent else {
      if units.isEmpty, !enablesForwarding { return }
      throw CommandFailure("--unit and --balancer require systemd", status: .usage)
    }
    for path in [configuration.path, GuardEnvironmentFile.path] { try Self.checkIsTrusted(path) }
    for warning in try await unitSetup.check(units) { monitor.warn(warning) }
    let options = try Self.guardOptions(
      from: configuration.original == nil ? nil : configuration.path, with: values)
    if enablesForwarding { try await ForwardingSetup(for: options.networks).check() }
  }

  /// Prepares the host for the configuration file at `path`.
  /// - Returns: Whether vipguard's options have changed, so that it must be restarted.
  func apply(_ path: String) async throws(CommandFailure) -> Bool {
    let options = try Self.guardOptions(from: path)
    // Before vipguard's options, so that a rollback revokes --forwarding first. Otherwise vipguard
    // would enable forwarding again.
    if enablesForwarding { try await enableForwarding(for: options.networks) }
    for unit in units { try await unitSetup.allow(unit) }
    let old = try? TextFileReader.contents(of: GuardEnvironmentFile.path)
    let forwarding = try ForwardingSetup.enabledFamilies()
    let denied = GuardEnvironmentFile.denied(
      after: old, hasBalancer: !forwarding.isEmpty, allowsLocalBackends: allowsLocalBackends)
    let text = options.text(forwarding: forwarding, denying: denied)
    guard old != text else { return false }
    transaction.onUndo {
      try await SystemdController.control("try-restart", SystemdController.guardUnit)
    }
    try transaction.write(text, to: GuardEnvironmentFile.path)
    return true
  }

  /// The flags of `kvctl setup` that this host lacks, given the configuration file at `path`.
  static func missingFlags(for requirements: StandbyRequirements, _ path: String)
    throws(CommandFailure) -> [String]
  {
    var permissions = StandbyRequirements.Permissions(
      networks: try guardOptions(from: path).networks)
    permissions.forwarding = try ForwardingSetup.enabledFamilies()
    permissions.units = requirements.units.filter(ManagedUnitSetup.isAllowed)
    return requirements.flags(beyond: permissions)
  }

  private func enableForwarding(for networks: [IPNetwork]) async throws(CommandFailure) {
    let forwarding = try ForwardingSetup(for: networks)
    let routed = try await RoutingFilterSetup(program: program, transaction: transaction)
      .apply(for: forwarding.families, networks: networks, allowsRouting: allowsRouting)
    try forwarding.apply(in: transaction)
    guard allowsRouting == nil, !routed.isEmpty else { return }
    let names = routed.map { $0 == .v4 ? "IPv4" : "IPv6" }.joined(separator: " and ")
    monitor.warn(
      "\(names) forwarding was already enabled, so this host routes whatever its firewall allows; "
        + "unless it is a router, run kvctl setup --balancer --routing off")
  }

  private static func guardOptions(
    from path: String?, with values: NodeConfigFileEditor.SettingValues = []
  ) throws(CommandFailure) -> GuardEnvironmentFile {
    let settings = Dictionary(values.map { ($0.key.rawValue, $0.value) }) { _, last in last }
    let merged: ConfigurationValues
    do { merged = try ConfigurationValues(file: path, settings: settings) } catch {
      throw CommandFailure("\(error)")
    }
    return try GuardEnvironmentFile(merged)
  }

  private static func checkIsTrusted(_ path: String) throws(CommandFailure) {
    guard let user = getpwnam(SystemdController.user)?.pointee.pw_uid,
      let writable = PathPermissions.componentWritable(by: user, in: path)
    else { return }
    throw CommandFailure(
      "\(path) limits the addresses that the user \(SystemdController.user) may claim, so only "
        + "root may be able to change it: review it, and run chown root \(writable) && chmod go-w "
        + "\(writable); nothing was changed", status: .usage)
  }
}
