internal import ArgumentParser
internal import Backups
internal import Certificates
internal import ClientProtocol
internal import ClusterAdmin
internal import ClusterBootstrap
internal import ClusterHealth
internal import Determinism
internal import FoundationEssentials
internal import KeyValueClient
internal import KeyValueStore
internal import NetworkTypes
internal import NodeConfig
internal import RaftTypes
internal import WriteAheadLog

/// Configures and starts a node on a machine where the package is installed.
struct SetupCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "setup", abstract: "Set up this machine to create, join or restore a cluster.",
    discussion: """
      Run this as root on each machine. It writes the configuration file and starts the service.

      On the first machine, it creates the cluster and prints a join command for each other \
      machine. Machines that join inherit the VIP, history retention and backup settings. No \
      cluster is created if a Quoin node responds at the VIP, or dials this machine.

      A machine founds a cluster once. If its data is missing later, it only rejoins or waits, \
      unless you pass --restore or --reset.

      With --founders and --secret, every machine runs the same command, in any order. It founds \
      the cluster once all founders run, and rejoins it after a reinstallation.

      If a running node must restart, it waits for its turn (see kvctl node turn).

      A new cluster has TLS, authentication and backups. If the setup fails or is interrupted, \
      its changes are undone, unless the cluster may already count this machine as a member. \
      The command is safe to repeat.

      Examples:
        kvctl setup --host 10.0.0.1 --vip 10.0.0.100
        kvctl setup --join TOKEN
        kvctl setup --join - <token.txt
        kvctl setup --join TOKEN --advertise 203.0.113.2
        kvctl setup --founders 10.0.0.1,10.0.0.2,10.0.0.3 --secret quoin-secret
        kvctl setup --set history.keep=48h --dry-run
        kvctl setup --host 10.0.0.1 --restore /mnt/backups --ca quoin-ca.pem
        kvctl setup --host 10.0.0.9 --restore /mnt/backups --new-cluster
      """)

  @Option(
    help: ArgumentHelp(
      "This machine's address, at which the node listens. With --join or --advertise, the default "
        + "is the local address of the route to the cluster.", valueName: "address"))
  var host: String?
  @Option(
    help: ArgumentHelp(
      "Behind NAT: the address or name at which others reach this machine, on the same ports.",
      valueName: "address"))
  var advertise: String?
  @Option(
    help: ArgumentHelp(
      "Join token, or - to read it from standard input. For a cluster without TLS, a member's "
        + "address. Omit to create a cluster.",
      valueName: "token"),
    transform: { $0.filter { !$0.isWhitespace } })
  var join: String?
  @OptionGroup var founding: FoundingOptions
  @Flag(help: "With --join: stay a learner (non-voting replica).")
  var learner = false
  @Flag(
    help: """
      With --join: move this machine's old data aside if it belongs to a removed member or \
      another cluster, or dates from before the cluster was last recovered. Otherwise: let a \
      machine that has lost its data found an empty cluster, once. Old backups are kept.
      """)
  var reset = false
  @Option(
    help: ArgumentHelp(
      "Virtual IP (VIP) that follows the leader: an unused address in this subnet, or none.",
      valueName: "address"))
  var vip: String?
  @Flag(help: "With --join or --founders: vote, but never stay leader or hold a VIP.")
  var witness = false
  @Option(
    help: ArgumentHelp(
      "Networks for service addresses and backends, or none. Default: this host's subnet.",
      valueName: "list"))
  var networks: String?
  @Option(
    help: ArgumentHelp(
      """
      Let the cluster start and stop this systemd unit for a service address (see kvctl \
      address add --unit). Repeatable.
      """, valueName: "name"))
  var unit: [String] = []
  @Flag(help: "With --unit: accept mounts that stop with it. A busy one can end up on two hosts.")
  var allowMounts = false
  @Flag(help: "Allow balancers: enable IP forwarding, and direct mode.") var balancer = false
  @Option(
    help: "With --balancer: whether the host also routes between its networks. Default: as before.")
  var routing: Switch?
  @Option(
    help: "Whether keys under a --backend-prefix may name this host. Default: as before, or off.")
  var localBackends: Switch?
  @Option(
    help: ArgumentHelp(
      """
      Directory for continuous backups, or none. Default for a new cluster: /var/backups/quoin, \
      or none with another --config.
      """, valueName: "dir"))
  var backup: String?
  @Option(
    help: ArgumentHelp(
      "Create the cluster from a backup directory or a snapshot file.", valueName: "path"))
  var restore: String?
  @Option(
    help: ArgumentHelp("With --restore: the time to restore. Default: latest.", valueName: "time"),
    transform: PointInTime.option)
  var at: PointInTime?
  @Option(help: BackupSelector.help, transform: BackupSelector.option)
  var cluster: BackupSelector?
  @Flag(help: "With --restore: make a separate copy, which claims no address, as for a rehearsal.")
  var newCluster = false
  @Flag(help: "Proceed even if an old member or the VIP responds, but then claim no address.")
  var ignoreRunning = false
  @Option(
    help: ArgumentHelp("CA file from kvctl ca export. Default: create a CA.", valueName: "file"))
  var ca: String?
  @Flag(help: "Create the cluster without TLS or authentication.")
  var plain = false
  @Option(help: ArgumentHelp("Port for client connections.", valueName: "port"))
  var clientPort: UInt16 = 7379
  @Option(help: ArgumentHelp("Port for peer connections.", valueName: "port"))
  var peerPort: UInt16 = 7380
  @Option(help: ArgumentHelp("Node configuration file.", valueName: "file"))
  var config = InstalledNode.configuration
  @Option(help: ArgumentHelp("Parent directory of the node's data directory.", valueName: "dir"))
  var data = "/var/lib/quoin"
  @Option(
    help: ArgumentHelp("Set another key of the configuration. Repeatable.", valueName: "key=value"),
    transform: SettingArgument.init)
  var set: [SettingArgument] = []
  @Flag(help: "Only print the changes. Exits with 3 if there are any.") var dryRun = false
  @OptionGroup var turn: TurnOptions
  @OptionGroup var output: OutputOptions

  enum Switch: String, ExpressibleByArgument, CaseIterable { case on, off }

  func validate() throws {
    let areHosts = [host, advertise].compactMap(\.self).allSatisfy {
      Endpoint(host: $0, port: 1).isUsable && Endpoint($0) == nil && !$0.hasPrefix("[")
    }
    let rules: [(Bool, String)] = [
      (
        clientPort > 0 && peerPort > 0 && clientPort != peerPort,
        "--client-port and --peer-port must be two different, nonzero ports."
      ),
      (
        areHosts,
        "--host and --advertise take an address or a host name, without a port or brackets."
      ),
      (
        advertise.flatMap { IPAddress($0) }.map {
          $0.isUnspecified || $0.isMulticast || $0.isLoopback
        } != true && advertise != "localhost",
        "--advertise must be an address that other machines can connect to."
      ),
      (
        join == nil || !plain && restore == nil && ca == nil && !ignoreRunning,
        "--plain, --restore, --ca and --ignore-running are for a new cluster, not for --join."
      ),
      (!learner || join != nil, "--learner needs --join."),
      (!reset || restore == nil, "--reset and --restore are mutually exclusive."),
      (!witness || join != nil || founding.isUsed, "--witness needs --join or --founders."),
      (
        !witness || !learner && !balancer && unit.isEmpty && vip ?? networks == nil,
        "--witness cannot be combined with --learner, --vip, --networks, --balancer or --unit."
      ),
      (
        !founding.isUsed || join == nil && !plain && restore == nil && ca == nil && !ignoreRunning,
        "--founders cannot be combined with --join, --plain, --restore, --ca or --ignore-running."
      ),
      (!dryRun || !reset && restore == nil, "--dry-run does not cover --reset and --restore."),
      (
        unit.allSatisfy { ManagedSystemdUnit.fullName($0) != nil },
        "--unit must be a name such as haproxy.service."
      ),
      (routing == nil || balancer, "--routing needs --balancer."),
      (!allowMounts || !unit.isEmpty, "--allow-mounts needs --unit."),
      (at == nil || restore != nil, "--at needs --restore."),
      (
        cluster == nil && !newCluster || restore != nil,
        "--cluster and --new-cluster need --restore."
      ),
      (
        !set.contains { $0.key == .backupTo && $0.value == "none" }
          && (backup != "none" || !set.contains { $0.key.section == "backup" }),
        "To make no backups, pass --backup none, and no backup key with --set."
      ),
      (join?.isEmpty != true, "--join is empty; give it a value, or omit it."),
      (Set(set.map(\.key)).count == set.count, "--set names a key twice; keep only one value."),
      (!plain || ca == nil, "--plain and --ca are mutually exclusive."),
    ]
    if let broken = rules.first(where: { !$0.0 }) { throw ValidationError(broken.1) }
  }

  func run() async throws {
    // If this machine is already set up, take the host, ports and data directory from its
    // configuration.
    let isCreation = join == nil && !founding.isUsed
    if host == nil, let known = try MachineSetup.configuredNode(in: config, orHadData: isCreation),
      let node = known.data
    {
      var repeated = self
      (repeated.host, repeated.data) = (known.client.host, try Paths.absolute(node + "/.."))
      (repeated.clientPort, repeated.peerPort) = (known.client.port, known.peer.port)
      repeated.advertise = advertise ?? known.name
      return try await repeated.run()
    }
    if host == nil, join == nil, let advertise {
      var completed = self
      completed.host = try await AdvertisedAddress.own(behind: advertise)
      return try await completed.run()
    }
    let dialer = Dialer()
    if founding.isUsed { return try await found(dialer: dialer) }
    guard let join = try join.map(SecretArguments.joinToken) else {
      guard let host else {
        throw CommandFailure(
          "a new cluster needs --host, this machine's address, or --founders", status: .usage)
      }
      guard !dryRun else { return try await preview(on: host, dialer: dialer) }
      let report = try await NodeSetupUndoLog.run(monitor: TerminalProgressMonitor()) {
        try await create(on: host, $0, dialer: dialer)
      }
      return try report.print(as: output.format)
    }
    let token = JoinToken(join)
    guard token != nil || !join.contains("/") || join.contains("://") || Endpoint(join) != nil
    else {
      throw CommandFailure(
        "the join token is incomplete; copy and paste the entire token", status: .usage)
    }
    let member =
      try join.contains("://")
      ? ClusterResolver.parse(join)[0]
      : Endpoint(token?.endpoint ?? join) ?? Endpoint(host: join, port: 7379)
    let scheme = join.hasPrefix("http://") ? "http://" : ""
    let own = if let host { host } else { try await AdvertisedAddress.toward(member) }
    guard !dryRun else { return try await preview(on: own, dialer: dialer) }
    let targetRole: MemberTargetRole = learner ? .learner : .voter
    InterruptSignal.watch(includingHangup: true)
    let joined = try await NodeSetupUndoLog.run(monitor: TerminalProgressMonitor()) { transaction in
      if reset {
        try await self.setup(on: own, transaction, dialer: dialer).reset(
          toJoin: member, with: token)
      }
      let setup = try await self.setup(on: own, transaction, dialer: dialer)
      if let token { return try await setup.join(with: token, as: targetRole) }
      return try await setup.join(
        through: {
          try ConnectionOptions.parse(["--endpoints", "\(scheme)\(member)"]).client(dialer: dialer)
        }, as: targetRole)
    }
    try print(joined)
  }

  private func preview(on host: String, dialer: Dialer) async throws {
    try await NodeSetupUndoLog.run(monitor: TerminalProgressMonitor(), isDryRun: true) { log in
      let setup = try await setup(on: host, log, dialer: dialer)
      // A machine that joins learns its ID only when it redeems the token.
      guard let id = setup.existing?.id ?? (join == nil ? 1 : nil) else {
        return try SetupReport.preview(on: nil, ["join a cluster"], as: output.format)
      }
      try await setup.start(id, isNewCluster: setup.existing == nil)
      try SetupReport.preview(on: id, log.changes, as: output.format)
    }
  }

  private func found(dialer: Dialer) async throws {
    let (id, listed) = try founding.identify(host: advertise ?? host)
    let own = host ?? listed
    InterruptSignal.watch(includingHangup: true)
    let monitor = TerminalProgressMonitor()
    let (result, changes, wasNode) = try await NodeSetupUndoLog.run(
      monitor: monitor, isDryRun: dryRun
    ) { log in
      let setup = try await setup(on: own, log, dialer: dialer)
      let result = try await setup.found(
        as: id, among: founding.hosts, secret: ClusterSecretDirectory(founding.secret ?? ""))
      return (result, log.changes, setup.existing != nil)
    }
    guard !dryRun else { return try SetupReport.preview(on: id, changes, as: output.format) }
    var report = SetupReport(
      node: id, changes: changes, lines: ["this machine is node \(id)", try backupSummary()])
    switch result {
    case .member(let joined): return try print(joined)
    case .configured: if wasNode { report = .repeated(on: id, changes: changes) }
    case .waiting(let absent):
      report.absentFounders = absent
      report.lines[0] =
        "node \(id) runs, and waits for the other founders; run the same command on "
        + absent.joined(separator: " and ")
    }
    try report.print(as: output.format)
  }

  private func backupSummary() throws -> String {
    try LocalCluster.configuration(at: config)[.backupTo].map {
      "backups are written to \($0); to copy them off-site, set backup.command"
    } ?? "no backups are made; to make them, run kvctl setup --backup DIRECTORY"
  }

  private func print(_ joined: MachineSetup.JoinResult) throws {
    var report =
      joined.wasMember
      ? SetupReport.repeated(on: joined.node.number, changes: joined.changes)
      : SetupReport(node: joined.node.number, changes: joined.changes, lines: [])
    report.lines.append(MembershipChangeWaiter.message(joined.node, reached: joined.status))
    report.standbyFlags = joined.standbyFlags
    try report.print(as: output.format)
    warn(ofMissing: joined.standbyFlags ?? [])
    if joined.voters == 2 { Terminal.printError(ClusterStatus.twoVotersWarning) }
    for node in joined.unreachable.map(\.number) {
      Terminal.printError(
        "node \(node) does not respond; if it is permanently lost, run kvctl member remove \(node)")
    }
  }

  private func warn(ofMissing flags: [String]) {
    guard !flags.isEmpty else { return }
    Terminal.printError(
      "this machine cannot hold every service address; to make it a standby, run: kvctl setup "
        + flags.joined(separator: " "))
  }

  private func setup(on host: String, _ transaction: NodeSetupUndoLog, dialer: Dialer) async throws
    -> MachineSetup
  {
    var options = MachineSetup.Options()
    (options.configuration, options.data, options.vip, options.backups) = (
      config, data, vip, backup
    )
    (options.isWitness, options.networks, options.enablesForwarding) = (witness, networks, balancer)
    options.units = unit.compactMap(ManagedSystemdUnit.fullName)
    options.allowsRouting = routing.map { $0 == .on }
    (options.allowsMounts, options.allowsLocalBackends) = (
      allowMounts, localBackends.map { $0 == .on }
    )
    (options.turnWait, options.isForced) = (turn.wait.duration, turn.force)
    (options.settings, options.isRestore) = (set.map { ($0.key, $0.value) }, restore != nil)
    (options.isJoin, options.isReset) = (join != nil, reset)
    if founding.isUsed { options.founderID = try founding.identify(host: advertise ?? host).id }
    options.advertisedHost = advertise
    if !set.isEmpty { options.nodeProgram = try ProgramLocator.find("kvnode") }
    if balancer || !unit.isEmpty { options.guardProgram = try ProgramLocator.find("vipguard") }
    return try await MachineSetup(
      client: HostPort(host: host, port: clientPort), peer: HostPort(host: host, port: peerPort),
      options, in: transaction, monitor: TerminalProgressMonitor(), dialer: dialer)
  }

  /// Creates or restores a cluster with this machine as node 1, or updates an existing node's
  /// settings.
  private func create(on host: String, _ transaction: NodeSetupUndoLog, dialer: Dialer) async throws
    -> SetupReport
  {
    let setup = try await setup(on: host, transaction, dialer: dialer)
    if let existing = setup.existing {
      guard restore == nil else {
        let password = RootPassword(in: setup.directory)
        let files = existing.data + (password.exists ? " and \(password.file)" : "")
        throw CommandFailure(
          "this machine is already node \(existing.id); nothing was changed. If an earlier run "
            + "restored the cluster, check it with kvctl status. To rehearse a restore, use a "
            + "spare machine. To discard this node's data instead, "
            + "stop the service, move \(files) away, and restore again")
      }
      InterruptSignal.watch(includingHangup: true)
      try await setup.start(existing.id)
      return .repeated(on: existing.id, changes: transaction.changes)
    }
    let client = Endpoint(setup.advertised.client)
    let clusterCA = try plain ? nil : ca.map(CertificateAuthority.load) ?? .generate()
    var isCopy = newCluster
    let restorer = try await makeRestorer(
      on: client.host, isCopy: &isCopy, dialer: setup.probingDialer)
    if !newCluster, try await setup.checkForRunningCluster(onlyWarns: ignoreRunning) {
      isCopy = true
    }
    InterruptSignal.watch(includingHangup: true)
    try await setup.createCluster(with: clusterCA, from: restorer, isCopy: isCopy)
    let directory = CertificateDirectory(in: "\(setup.directory)/n1")
    let entries =
      try plain
      ? ["\(client)"]
      : [2, 3].map { try directory.makeToken(for: $0, at: "\(client)", Date()).text }
    var lines =
      restorer.map { summary(of: $0.state, directory) }
      ?? ["this machine is node 1 of a new cluster"] + RootPassword(in: setup.directory).hint
    lines.insert(isCopy ? CopyMark.notice : try backupSummary(), at: 1)
    lines +=
      ["run one of these on each additional machine:"]
      + entries.map { "  kvctl setup --join \($0)" }
    if !plain {
      lines.append("each token is valid once, for one hour; to create more, run kvctl member token")
    }
    var report = SetupReport(
      node: 1, changes: transaction.changes, lines: lines, joinTokens: entries)
    guard let restorer, !isCopy else { return report }
    let addresses = restorer.state.services.entries.values.filter { !$0.isLeaving }.map(\.service)
    report.standbyFlags = await setup.missingFlags {
      StandbyRequirements(of: NodeID(1), for: addresses)
    }
    warn(ofMissing: report.standbyFlags ?? [])
    let settings = try LocalCluster.configuration(at: config)
    let warning = BackedUpState.offSiteWarning(
      directory: settings[.backupTo], command: settings[.backupCommand])
    if let warning { Terminal.printError(warning) }
    return report
  }

  /// Loads the backup given by `--restore`, or returns nil without that option. Throws if the
  /// original cluster may still be running.
  /// - Parameter isCopy: set if the original may be running, but `--ignore-running` was given.
  private func makeRestorer(on host: String, isCopy: inout Bool, dialer: Dialer) async throws
    -> SnapshotRestorer?
  {
    guard let restore else { return nil }
    let source = try await BackedUpState(
      from: restore, at: at?.time, cluster: cluster, monitor: TerminalProgressMonitor())
    let advice =
      "restoring beside a running member would split the cluster: stop the old nodes, or pass "
      + "--new-cluster for a rehearsal, or --ignore-running if that is not a member"
    if !newCluster {
      isCopy = try await MemberLivenessSurvey(probing: source.knownMembers, dialer: dialer)
        .requireStopped(
          in: { $0.number == source.descriptor.cluster.number },
          advice: ignoreRunning ? nil : advice, monitor: TerminalProgressMonitor())
    }
    return try SnapshotRestorer(
      source, peer: Endpoint(host: host, port: peerPort),
      client: Endpoint(host: host, port: clientPort), asNewCluster: newCluster)
  }

  private func summary(of state: Store, _ directory: CertificateDirectory) -> [String] {
    var lines = [
      "this machine is node 1 of the restored cluster: "
        + "\(NumberFormat.counted(state.statistics.keys, "key")), as of \(state.appliedTime.utc)",
      state.requiresAuthentication
        ? "users and passwords were restored; to change root's, run kvctl user passwd root"
        : "authentication is disabled, as in the backup; to enable it, run kvctl auth enable",
    ]
    if !plain, ca == nil { lines.append("clients need the new CA, \(directory.caFile)") }
    return lines + [""]
  }
}
