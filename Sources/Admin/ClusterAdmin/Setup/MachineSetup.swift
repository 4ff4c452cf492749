package import AdminSupport
package import Certificates
internal import ClusterBootstrap
internal import Glibc
internal import KeyValueClient
package import NetworkTypes
package import NodeConfig
internal import PosixStorage
internal import SystemPackage

/// Sets up this machine as a node: writes the configuration and data directory, and starts the
/// systemd unit. Setup validates first, records each change for rollback, and is safe to repeat.
package struct MachineSetup {
  /// The options of `kvctl setup`.
  package struct Options {
    package var configuration = InstalledNode.configuration
    package var data = "/var/lib/quoin"
    /// The host at which others reach this machine, if that is not one of its own addresses.
    package var advertisedHost: String?
    /// An IP address or "none". If nil, the cluster's or the existing setting is used.
    package var vip: String?
    /// A directory or "none". If nil, a new cluster gets the default, and other nodes keep their
    /// own or the cluster's setting.
    package var backups: String?
    package var isWitness = false
    /// The networks in which service addresses (floating IPs) are allowed, as a comma-separated
    /// list or "none". If nil, the networks already configured are used, or this host's subnet if
    /// none are configured.
    package var networks: String?
    package var units: [String] = []
    package var enablesForwarding = false
    /// Whether the host may route other traffic than the balancers'. If nil, that is unchanged.
    package var allowsRouting: Bool?
    /// Whether `units` may have members that are mounts.
    package var allowsMounts = false
    /// Whether backends on this host's own addresses may be registered. If nil, that is unchanged.
    package var allowsLocalBackends: Bool?
    package var guardProgram = "/usr/bin/vipguard"
    package var nodeProgram = "/usr/bin/kvnode"
    /// Further keys of node.yaml.
    package var settings: [(key: ConfigurationKey, value: String)] = []
    /// The ID of a node that finds or founds its cluster by itself.
    package var founderID: UInt64?
    package var isRestore = false
    package var isJoin = false
    package var isReset = false
    /// How long a running node waits for the cluster's restart lock.
    package var turnWait = Duration.seconds(600)
    /// Whether to restart a running node even if that may cause an outage.
    package var isForced = false

    package init() {}
  }

  /// The absolute path of the parent of the node's data directory, `n<ID>`.
  package let directory: String
  /// The node whose data is already in `directory`, if any.
  package let existing: LocalNode?
  /// What an earlier setup has recorded, if this machine has been a node.
  let record: MembershipRecord?
  /// Dials with the certificates of the local node that has lost its data, if any. They let a probe
  /// distinguish other nodes without data from running members.
  package let probingDialer = Dialer()
  private(set) var hasReplacedFounder = false
  let client: HostPort
  let peer: HostPort
  /// See `BasicNodeConfiguration.name`.
  private let name: String?
  let configuration: NodeConfigFileEditor
  let isWitness: Bool
  let hasOwnVIP: Bool
  let monitor: any ProgressMonitor
  let dialer: Dialer
  let transaction: NodeSetupUndoLog
  let options: Options
  let hosting: ServiceAddressHostSetup
  /// The node.yaml settings that the options select. They override those inherited from a cluster.
  let chosen: NodeConfigFileEditor.SettingValues

  /// Validates the options and the machine. Makes no changes, except to finish an interrupted
  /// cluster creation, and to remove a waiting founder that this setup replaces.
  package init(
    client: HostPort, peer: HostPort, _ options: Options, in transaction: NodeSetupUndoLog,
    monitor: any ProgressMonitor, dialer: Dialer
  ) async throws(CommandFailure) {
    guard !SystemdController.isPresent || geteuid() == 0 else {
      throw CommandFailure("setup configures a system service: run it as root", status: .usage)
    }
    (self.client, self.peer, self.monitor) = (client, peer, monitor)
    (self.dialer, self.transaction, self.options) = (dialer, transaction, options)
    directory = try Self.checked(directory: options.data, "--data")
    configuration = try NodeConfigFileEditor(
      at: options.configuration, withoutBackups: options.backups == "none")
    let earlier = configuration.original.flatMap(BasicNodeConfiguration.init)
    name = options.advertisedHost ?? (earlier?.client == client ? earlier?.name : nil)
    record = try MembershipRecord.read(beside: options.configuration)
    isWitness = try configuration.isWitness(with: options)
    hasOwnVIP = options.vip != nil || isWitness
    hosting = ServiceAddressHostSetup(
      units: options.units, enablesForwarding: options.enablesForwarding,
      allowsRouting: options.allowsRouting, allowsMounts: options.allowsMounts,
      allowsLocalBackends: options.allowsLocalBackends, program: options.guardProgram,
      transaction: transaction, monitor: monitor)
    try AdvertisedAddress.check(client.host)
    var chosen = try NodeConfigFileEditor.virtualAddress(
      options.vip ?? "none", forHost: client.host)
    if !transaction.isDryRun { try ClusterCreation.finishInterrupted(directory) }
    await Self.awaitFormatting(in: directory)
    existing = try LocalNode.all(in: directory).first
    let isFirst = existing == nil && (record == nil || options.isReset || options.isRestore)
    let hasDefault =
      isFirst && !options.isJoin && configuration.isStandard
      && configuration.original?[.backupTo] == nil
    if let backups = options.backups ?? (hasDefault ? InstalledNode.backups : nil),
      backups != "none"
    {
      chosen.append((.backupTo, try Self.checked(directory: backups, "--backup")))
    }
    if isWitness {
      chosen.append((.nodeWitness, "on"))
    } else {
      chosen += try configuration.serviceNetworks(options.networks, forHost: client.host)
    }
    for (key, value) in options.settings {
      chosen.removeAll { $0.key == key }
      chosen.append(
        (key, key == .backupTo ? try Self.checked(directory: value, "backup.to") : value))
    }
    self.chosen = chosen
    if options.vip == "none", let vip = configuration.original?[.vipAddress] {
      monitor.warn(
        "--vip none does not remove the VIP \(vip); delete the vip section from "
          + "\(options.configuration) and repeat the command")
    }
    try await hosting.check(configuration, with: chosen)
    _ = try configuration.revised(with: file(1).values + chosen)
    if let record, existing == nil { try? probingDialer.encrypt(asStartingNodeIn: record.data) }
    hasReplacedFounder = try await replacesWaitingFounder()
    if !options.isJoin { try checkMayCreateCluster() }
    if !hasReplacedFounder { try await checkMachine() }
  }

  /// This node's addresses in the membership.
  package var advertised: (client: HostPort, peer: HostPort) { file(0).advertised }

  var hasFounders: Bool { options.founderID != nil }

  /// The node that a configuration file describes, if it has data.
  /// - Parameter orHadData: whether a node counts that was set up, but lacks its data now.
  package static func configuredNode(in configuration: String, orHadData: Bool)
    throws(CommandFailure) -> BasicNodeConfiguration?
  {
    let file = try NodeConfigFileEditor(at: configuration).original
      .flatMap(BasicNodeConfiguration.init)
    if orHadData, try MembershipRecord.read(beside: configuration) != nil { return file }
    return file?.data.map { access($0 + "/identity", F_OK) == 0 } == true ? file : nil
  }

  /// An interrupted join may have left a node running that is still formatting its data directory.
  /// Waits up to 10 seconds for the formatting to finish.
  private static func awaitFormatting(in directory: String) async {
    for _ in 0..<100 {
      let isFormatting = try? LocalCluster.dataDirectories(directory).contains { path in
        try LocalCluster.isPartlyFormatted(path) && NodeProcess.running(on: path) != nil
      }
      guard isFormatting == true else { return }
      try? await Task.sleep(for: .milliseconds(100))
    }
  }

  private static func checked(directory: String, _ flag: String) throws(CommandFailure) -> String {
    let path = try Paths.absolute(directory)
    guard SystemdController.isPresent else { return path }
    let hidden = ["/home", "/root", "/tmp", "/var/tmp"].first { (path + "/").hasPrefix($0 + "/") }
    guard hidden == nil, !path.contains(where: { $0.isWhitespace || "%\"'\\".contains($0) }) else {
      let problem =
        hidden.map { "the systemd service cannot access \($0)" }
        ?? "the path contains special characters (whitespace, %, a quotation mark or a backslash)"
      throw CommandFailure(
        "\(flag) \(path) cannot be used, because \(problem); nothing was changed", status: .usage)
    }
    return path
  }

  private func checkMachine() async throws(CommandFailure) {
    let configured = configuration.original.flatMap(BasicNodeConfiguration.init)
    if let other = configured?.data, other != existing?.data, try Paths.exists(other + "/identity")
    {
      throw CommandFailure(
        "this machine already has a node, with its data in \(other): pass its parent directory as "
          + "--data, or stop the service and move the data away; nothing was changed")
    }
    guard let existing else {
      // A founder that waits for the others already has files.
      let permit = MembershipRecord.permit(in: "\(directory)/n\(options.founderID ?? 0)")
      if !hasFounders || configured?.data == nil && access(permit, F_OK) != 0 {
        try ClusterCreation(directory: directory, nodes: [file(1)]).checkIsFree()
      }
      // Skip the port check if a node from an earlier setup attempt is still running: setup will
      // restart that node.
      guard try configured?.data.flatMap(NodeProcess.running) == nil else { return }
      return try await PortAvailabilityCheck.checkAreFree(
        [client, peer],
        """
        stop the process that uses the port, or choose --client-port and --peer-port; nothing \
        was changed
        """, dialer: dialer
      )
    }
    guard let configured, configured.data == existing.data,
      configured.client != client || configured.peer != peer
        || configured.advertised != advertised && !options.isJoin
    else { return }
    throw CommandFailure(
      "this machine is already node \(existing.id) at \(configured.advertised.client): to move "
        + "it, see kvctl member address; to start over, stop the service and move \(existing.data) "
        + "away; nothing was changed")
  }

  func file(_ id: UInt64) -> BasicNodeConfiguration {
    var file = BasicNodeConfiguration(
      id: id, data: "\(directory)/n\(id)", client: client, peer: peer)
    // An earlier name must be replaced, even if the node no longer needs one.
    file.name = name ?? configuration.original?[.nodeName].map { _ in client.host }
    return file
  }

  /// Creates a cluster with this machine as node 1, and starts it.
  /// - Parameters:
  ///   - ca: nil for a cluster without TLS and authentication.
  ///   - restorer: provides the initial state, including users.
  ///   - isCopy: whether another cluster may have the same addresses.
  package func createCluster(
    with ca: CertificateAuthority?, from restorer: SnapshotRestorer?, isCopy: Bool
  ) async throws(CommandFailure) {
    try await stopWaitingNode()
    try prepare(directory)
    var creation = ClusterCreation(
      directory: directory, nodes: [file(1)], ca: ca,
      authentication: ca == nil ? .disabled : .generatedPassword)
    creation.isCopy = isCopy
    // Create the data directory before writing the configuration. A node that starts with a
    // configuration but no data would wait to join an existing cluster.
    let data = "\(directory)/n1"
    transaction.recordDirectory(data)
    // A previous node without data may have left certificates here, which would enable TLS.
    if ca == nil, record != nil {
      try creation.checkIsFree()
      try NodeSetupUndoLog.emptyNode(data)
    }
    if let restorer { try restorer.run(creation) } else { try creation.run() }
    // Register the rollback action only after the cluster has been created. Creation may fail
    // because another process has created a cluster in this directory, and a rollback must not
    // delete that cluster.
    let password = RootPassword(in: directory).file
    transaction.onUndo {
      try NodeSetupUndoLog.emptyNode(data)
      unlink(password)
    }
    try await start(1, isNewCluster: true)
    if SystemdController.isPresent { await waitUntilReady(data: data) }
  }

  /// Waits briefly for the node to apply its first entries. Until then it does not know that
  /// authentication is enabled, and a request without a user would be accepted and then rejected.
  private func waitUntilReady(data: String) async {
    let dialer = Dialer()
    try? dialer.encrypt(asStartingNodeIn: data)
    let client = dialer.client(Endpoint(self.client), within: .seconds(1))
    defer { client.close() }
    let end = ContinuousClock.now + .seconds(5)
    while (try? await client.document("/readyz")) == nil, .now < end, !monitor.isInterrupted {
      try? await Task.sleep(for: .milliseconds(20))
    }
  }

  /// Waits until the local node responds. Without systemd, the operator must start the node during
  /// this wait.
  func waitForResponse() async throws(CommandFailure) -> NodeInfoResponse {
    let endpoint = Endpoint(self.client)
    let client = dialer.client(endpoint, within: .seconds(1))
    defer { client.close() }
    let end = ContinuousClock.now + ClusterLauncher.timeout
    while true {
      if let node = try? await client.node() { return node }
      try transaction.checkIsNotInterrupted()
      guard ContinuousClock.now < end else {
        throw CommandFailure(
          "the node does not respond at \(endpoint); check journalctl -u "
            + "\(SystemdController.unit), and repeat the command", status: .unavailable)
      }
      try? await Task.sleep(for: .milliseconds(100))
    }
  }
}
