internal import ArgumentParser
internal import CProcess
internal import Certificates
internal import ClusterAdmin
internal import ClusterBootstrap
internal import JSONText
internal import KeyValueClient
internal import NodeConfig

struct ClusterUpCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "up", abstract: "Start a local cluster, creating it if necessary.",
    discussion: """
      Without --detach, runs in the foreground; Ctrl-C stops the nodes that it started. A node \
      that exits is not restarted automatically; restart it with --node and its ID. Each node \
      logs to kvnode.log in its data directory.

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
      _ = try await ClusterShutdown(of: LocalCluster.dataDirectories(directory)).finish()
      // Check that the new cluster's ports are available before deleting the old cluster's
      // directory, so that the old data survives if the new cluster cannot start.
      try await PortAvailabilityCheck.beforeCreation(layout.files, dialer: dialer)
      try DirectoryRemoval.remove(directory)
    }
    let cluster = try await existingOrNew(directory, dialer: dialer)
    if let node, empty {
      return try await startEmpty(cluster.emptyNode(node.number), program, dialer: dialer)
    }
    var launcher = ClusterLauncher(cluster, kvnode: program, dialer: dialer)
    if let node { return try await startOne(cluster.node(node.number), &launcher) }
    do {
      try await launcher.start(cluster.nodes)
      try await launcher.waitUntilServing()
    } catch {
      // Do not leave nodes running if the cluster failed to start.
      await launcher.undo()
      throw error
    }
    try printQuickStart(cluster, RootPassword(in: directory).hint, dialer: dialer)
    guard !launcher.children.isEmpty else {
      Terminal.write("all nodes are already running\n", to: .error)
      return
    }
    if !detach { try await launcher.stayInForeground(of: dataDirectory.data) }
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
      directory: directory, nodes: layout.files, ca: secure ? try .generate() : nil,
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

  private func startEmpty(_ node: LocalCluster.Node, _ program: String, dialer: Dialer) async throws
  {
    try rejectRunning(node)
    // Reload the cluster, which now includes the new node.
    let cluster = try LocalCluster(directory: try Paths.absolute(dataDirectory.data))
    var launcher = ClusterLauncher(cluster, kvnode: program, dialer: dialer)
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

  private func printQuickStart(_ cluster: LocalCluster, _ hint: [String], dialer: Dialer) throws {
    let entry = cluster.endpoints[0]
    let data =
      dataDirectory.data == DataDirectoryOptions.defaultData ? "" : " --data \(dataDirectory.data)"
    let isDefault = Endpoint.localCluster.starts(with: cluster.endpoints)
    let option =
      isDefault ? "" : " --endpoints \(cluster.endpoints.map(\.description).joined(separator: ","))"
    let ca = CertificateDirectory(in: cluster.nodes[0].data).caFile
    let user = hint.isEmpty ? "" : " -u root"
    let curl =
      dialer.isEncrypted ? "curl\(user) --cacert \(ca) https://" : "curl http://"
    try report(
      cluster.nodes,
      [
        "the cluster is ready at \(entry)", "",
      ] + hint + [
        "  kvctl put\(option) greeting hello",
        "  kvctl get\(option) greeting",
        "  kvctl status\(option)",
        "  \(curl)\(entry)/v1/kv/greeting",
        "  kvctl cluster down\(data)", "",
      ])
  }
}
