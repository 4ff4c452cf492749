internal import ArgumentParser
internal import CProcess
internal import Certificates
internal import ClusterAdmin
internal import ClusterBootstrap
internal import JSONText
internal import KeyValueClient
internal import NetworkTypes
internal import NodeConfig

struct ClusterUpCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "up", abstract: "Start a local cluster, creating it if necessary.",
    discussion: """
      Without --detach, runs in the foreground; Ctrl-C stops the nodes that it started. A node \
      that exits is not restarted automatically; restart it with --node and its ID. Each node \
      logs to kvnode.log in its data directory.

      Without --secure or --plain, a new cluster stays on loopback addresses, and serves only \
      you and root.

      Examples:
        kvctl cluster up
        kvctl cluster up --secure --detach
        kvctl cluster up --node 2
      """)

  @OptionGroup var dataDirectory: DataDirectoryOptions
  @OptionGroup var layout: ClusterLayoutOptions
  @Flag(
    help: """
      Create the cluster with TLS and authentication. The root password is written to \
      DIR/root-password.
      """)
  var secure = false
  @Flag(help: "Serve everyone who can reach the cluster, without TLS or authentication.")
  var plain = false
  @Flag(help: "Stop the cluster, delete all its data and recreate it.")
  var fresh = false
  @Flag(help: "Return once the cluster is ready, and leave it running.")
  var detach = false
  @Option(help: ArgumentHelp("Start only this node, in the background.", valueName: "k"))
  var node: NodeIDArgument?
  @Flag(
    help: "With --node: start with an empty data directory, as a new member or after disk loss.")
  var empty = false
  @Option(
    help: ArgumentHelp(
      "Path to the kvnode binary. Default: next to kvctl, then in PATH.", valueName: "path"))
  var kvnode: String?
  @OptionGroup var output: OutputOptions

  func validate() throws {
    guard node == nil || !fresh else {
      throw ValidationError("--node and --fresh are mutually exclusive.")
    }
    guard !secure || !plain else {
      throw ValidationError("--secure and --plain are mutually exclusive.")
    }
    guard node != nil || !empty else {
      throw ValidationError("--empty needs --node.")
    }
  }

  func run() async throws {
    let dialer = Dialer()
    let program = try kvnode ?? ProgramLocator.find("kvnode")
    InterruptSignal.watch()
    // Ignore SIGHUP, so that closing the terminal does not stop the cluster.
    process_ignore_reload_signals()
    let directory = try Paths.absolute(dataDirectory.data)
    if fresh {
      let files = try newFiles()
      try ClusterCreation.finishInterrupted(directory)
      try DirectoryRemoval.checkIsLocalCluster(
        directory, host: files[0].client.host, installed: InstalledNode.directory)
      _ = try await ClusterShutdown(of: LocalCluster.dataDirectories(directory)).finish()
      // Check that the new cluster's ports are available before deleting the old cluster's
      // directory, so that the old data survives if the new cluster cannot start.
      try await PortAvailabilityCheck.beforeCreation(files, dialer: dialer)
      try DirectoryRemoval.remove(directory)
    }
    let cluster = try await existingOrNew(directory, dialer: dialer)
    let users = try defaultUsers(of: cluster)
    if plain { try cluster.record(.all) }
    let emptyNode = try node.flatMap { empty ? try cluster.emptyNode($0.number) : nil }
    // Reload the cluster, to include an empty node.
    var launcher = ClusterLauncher(
      try LocalCluster(directory: directory), kvnode: program, dialer: dialer)
    launcher.defaultUsers = users
    if let emptyNode { return try await startEmpty(emptyNode, &launcher) }
    if let node { return try await startOne(cluster.node(node.number), &launcher) }
    do {
      try await launcher.start(cluster.nodes)
      try await launcher.waitUntilServing()
    } catch {
      // Do not leave nodes running if the cluster failed to start.
      await launcher.undo()
      throw error
    }
    // `users` applies only to the nodes started here, not to any that were already running.
    let imposed = launcher.children.count == cluster.nodes.count ? users : nil
    try printQuickStart(cluster, users: cluster.nodes[0].file.users ?? imposed, dialer: dialer)
    guard !launcher.children.isEmpty else {
      Terminal.write("all nodes are already running\n", to: .error)
      return
    }
    if !detach { try await launcher.stayInForeground(of: dataDirectory.data) }
  }

  private func newFiles() throws(CommandFailure) -> [BasicNodeConfiguration] {
    let files = layout.files(users: secure ? nil : plain ? .all : .owner)
    guard secure || plain || files.allSatisfy(\.isOnLoopback) else {
      throw CommandFailure(
        "--host or --vip is not a loopback address, so other machines could read and change "
          + "everything: add --secure for TLS and a password, or --plain to allow that",
        status: .usage)
    }
    return files
  }

  /// The local users that a node accepts if its node.yaml has no `listen.users`. Nil for no limit.
  private func defaultUsers(of cluster: LocalCluster) throws(CommandFailure) -> ListenUsers? {
    let files = cluster.nodes.map(\.file)
    let isRestricted = files.contains { $0.users == .owner }
    let hasTLS = cluster.nodes.contains { CertificateDirectory(in: $0.data).hasCA }
    guard !plain || !isRestricted && !hasTLS else {
      throw CommandFailure(
        "the cluster in \(cluster.directory) "
          + (hasTLS ? "uses TLS" : "serves only its owner (listen.users in each node.yaml)")
          + "; omit --plain, or recreate it with --fresh, which deletes its data", status: .usage)
    }
    if isRestricted { return .owner }
    // TLS does not restrict access unless authentication is enabled too.
    let hasUsers =
      RootPassword(in: cluster.directory).exists
      || cluster.nodes.contains { FileKind.of($0.data + "/users-sign-in") != .missing }
    if plain || hasTLS && hasUsers || files.contains(where: { $0.users == .all }) { return nil }
    guard files.allSatisfy(\.isOnLoopback) else {
      if hasTLS { return nil }
      throw CommandFailure(
        "the cluster in \(cluster.directory) would be open to the network: pass --plain to allow "
          + "that; once it runs, kvctl cluster secure enables TLS", status: .usage)
    }
    return .owner
  }

  private func existingOrNew(_ directory: String, dialer: Dialer) async throws(CommandFailure)
    -> LocalCluster
  {
    try ClusterCreation.finishInterrupted(directory)
    let cluster = try LocalCluster(directory: directory)
    guard cluster.nodes.isEmpty else {
      try layout.checkCompatible(with: cluster)
      guard !secure || RootPassword(in: directory).exists else {
        throw CommandFailure(
          "\(directory) has no root-password from cluster up --secure: start it without that flag. "
            + "If it lacks TLS, run kvctl cluster secure --data \(dataDirectory.data); if it lacks "
            + "authentication, run kvctl auth enable", status: .usage)
      }
      return cluster
    }
    guard node == nil else {
      throw CommandFailure(
        "no cluster in \(directory); create one by running this command without --node",
        status: .usage)
    }
    let creation = ClusterCreation(
      directory: directory, nodes: try newFiles(), ca: secure ? try .generate() : nil,
      authentication: secure ? .generatedPassword : .disabled)
    try creation.checkIsFree()
    try await PortAvailabilityCheck.beforeCreation(creation.nodes, dialer: dialer)
    try creation.run()
    return try LocalCluster(directory: directory)
  }

  private func startOne(_ node: LocalCluster.Node, _ launcher: inout ClusterLauncher) async throws {
    try rejectRunning(node)
    try await launcher.start([node])
    let hasLeader = try await launcher.waitUntilJoined(node)
    try report(
      [node],
      [
        hasLeader
          ? "node \(node.file.id) is running again at \(node.file.client)"
          : "node \(node.file.id) is running at \(node.file.client) but has no leader; start "
            + "the other nodes"
      ])
  }

  private func report(_ nodes: [LocalCluster.Node], _ lines: [String]) throws {
    try output.print(lines) {
      $0.members(of: nodes.map(\.file), in: try Paths.absolute(dataDirectory.data))
    }
  }

  private func rejectRunning(_ node: LocalCluster.Node) throws(CommandFailure) {
    guard let process = try node.process() else { return }
    throw CommandFailure("node \(node.file.id) is already running as process \(process.pid)")
  }

  private func startEmpty(_ node: LocalCluster.Node, _ launcher: inout ClusterLauncher) async throws
  {
    try rejectRunning(node)
    try await launcher.start([node])
    try await launcher.waitUntilResponding(node)
    let file = node.file
    try report(
      [node],
      [
        "node \(file.id) is waiting with an empty data directory at \(file.client)", "",
        "  an existing member is resynchronized automatically; add a new member with",
        "  kvctl member add \(file.id) --peer \(file.peer) --client \(file.client)", "",
      ])
  }

  private func printQuickStart(_ cluster: LocalCluster, users: ListenUsers?, dialer: Dialer) throws
  {
    let hint = RootPassword(in: cluster.directory).hint
    let audience = users == .owner ? ["it serves only its owner and root"] : []
    let entry = cluster.endpoints[0]
    let data =
      dataDirectory.data == DataDirectoryOptions.defaultData ? "" : " --data \(dataDirectory.data)"
    // Without --endpoints, the examples would go to a context's cluster or the installed node.
    let isDefault =
      Endpoint.localCluster.starts(with: cluster.endpoints)
      && (try? ConnectionOptions.parse([]).resolver.isNamed) == false
      && (try? MachineCluster().endpoints().contains(entry)) == true
    let option =
      isDefault ? "" : " --endpoints \(cluster.endpoints.map(\.description).joined(separator: ","))"
    let ca = CertificateDirectory(in: cluster.nodes[0].data).caFile
    let user = hint.isEmpty ? "" : " -u root"
    let curl =
      dialer.isEncrypted ? "curl\(user) --cacert \(ca) https://" : "curl http://"
    try report(
      cluster.nodes,
      ["the cluster is ready at \(entry)"] + audience + [""] + hint + [
        "  kvctl put\(option) greeting hello",
        "  kvctl get\(option) greeting",
        "  kvctl status\(option)",
        "  \(curl)\(entry)/v1/kv/greeting",
        "  kvctl cluster down\(data)", "",
      ])
  }
}
