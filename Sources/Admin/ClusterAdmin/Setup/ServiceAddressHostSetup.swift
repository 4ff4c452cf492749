internal import AdminSupport
internal import ClusterBootstrap
internal import Glibc
internal import NetworkTypes
internal import NodeConfig
internal import PosixStorage

/// Prepares a systemd host for service addresses (floating IPs). Writes the root-owned files that
/// specify the allowed networks, IP forwarding, and the systemd units that the cluster may start.
struct ServiceAddressHostSetup {
  struct Plan {
    let networks: [IPNetwork]
    /// The text of vipguard's options if they change, so that it must be restarted.
    let newOptions: String?
  }

  /// The systemd units that the cluster is allowed to start on this host.
  let units: [String]
  let enablesForwarding: Bool
  let allowsRouting: Bool?
  let allowsMounts: Bool
  /// Whether backends on this host's own addresses are allowed. Nil keeps the current setting.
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
    let options = try Self.guardOptions(from: configuration.revised(with: values))
    if enablesForwarding { try await ForwardingSetup(for: options.networks).check() }
  }

  /// What vipguard's options will be with the settings of `file`.
  func plan(for file: ConfigurationFile) throws(CommandFailure) -> Plan {
    let options = try Self.guardOptions(from: file)
    let old = try? TextFileReader.contents(of: GuardEnvironmentFile.path)
    let forwarding =
      try enablesForwarding
      ? ForwardingSetup(for: options.networks).families : ForwardingSetup.enabledFamilies()
    let denied = GuardEnvironmentFile.denied(
      after: old, hasBalancer: !forwarding.isEmpty, allowsLocalBackends: allowsLocalBackends)
    let text = options.text(forwarding: forwarding, denying: denied)
    return Plan(networks: options.networks, newOptions: text == old ? nil : text)
  }

  /// - Parameter revert: Runs in a rollback, when vipguard's old options are back.
  func apply(_ plan: Plan, revert: @escaping () async throws -> Void) async throws(CommandFailure) {
    // Enable forwarding before writing vipguard's options, so that a rollback removes --forwarding
    // first. Otherwise vipguard would enable forwarding again.
    if enablesForwarding { try await enableForwarding(for: plan.networks) }
    for unit in units { try await unitSetup.allow(unit) }
    guard let text = plan.newOptions else { return }
    transaction.onUndo(revert)
    try transaction.write(text, to: GuardEnvironmentFile.path)
  }

  /// The flags of `kvctl setup` that this host lacks, given the configuration file at `path`.
  static func missingFlags(for requirements: StandbyRequirements, _ path: String)
    throws(CommandFailure) -> [String]
  {
    var permissions = StandbyRequirements.Permissions(
      networks: try guardOptions(from: LocalCluster.configuration(at: path)).networks)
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

  private static func guardOptions(from file: ConfigurationFile) throws(CommandFailure)
    -> GuardEnvironmentFile
  {
    let merged: ConfigurationValues
    do { merged = try ConfigurationValues(file) } catch {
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
