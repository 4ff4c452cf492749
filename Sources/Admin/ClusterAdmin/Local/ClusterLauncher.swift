package import AdminSupport
package import ChildProcesses
internal import ClientProtocol
package import ClusterBootstrap
internal import Glibc
internal import KeyValueClient
package import NodeConfig
internal import RaftTypes

/// Starts the kvnode processes of a local cluster and waits until they serve requests. Responses
/// from a different cluster at the same addresses are ignored.
package struct ClusterLauncher {
  /// The maximum time from starting a cluster to its first successful read, including log recovery
  /// and leader election.
  static let timeout: Duration = .seconds(60)

  /// The maximum time to wait for a running node to find a leader. Longer than an election takes
  /// with any `profile` setting.
  private static let electionTimeout: Duration = .seconds(6)

  private let cluster: LocalCluster
  private let kvnode: String
  private let monitor: any ProgressMonitor
  package let dialer: Dialer
  /// The `listen.users` of nodes whose node.yaml has none. It is passed in the environment, because
  /// an older kvnode would reject a file with that key.
  package var defaultUsers: ListenUsers?
  /// The kvnode processes that this launcher started.
  package private(set) var children: [(node: LocalCluster.Node, process: ChildProcess)] = []

  /// - Parameter kvnode: the path of the binary.
  package init(
    _ cluster: LocalCluster, kvnode: String,
    monitor: any ProgressMonitor, dialer: Dialer
  ) {
    self.cluster = cluster
    self.dialer = dialer
    self.kvnode = kvnode
    self.monitor = monitor
  }

  /// Starts those of `nodes` that are not running.
  package mutating func launch(_ nodes: [LocalCluster.Node]) async throws(CommandFailure) {
    try await PortAvailabilityCheck.beforeStart(cluster, dialer: dialer)
    for node in nodes where try node.process() == nil {
      // Prefix a bare file name with `./`, so that the `--kvnode` value is not searched for in
      // PATH.
      let program = kvnode.contains("/") ? kvnode : "./" + kvnode
      let arguments = [program, "--config", node.configuration, "--node-data", node.data]
      var invocation = ProcessInvocation(arguments)
      if node.file.users == nil, let defaultUsers {
        invocation.environment[ConfigurationKey.listenUsers.variable] = defaultUsers.rawValue
      }
      do throws(SpawnError) {
        children.append((node, try ChildProcess(invocation, as: .daemon, log: node.log)))
      } catch {
        throw CommandFailure(error.description)
      }
    }
  }

  /// Stops the kvnode processes that this launcher started.
  package func undo() async {
    for (_, process) in children { process.signal(SIGTERM) }
    let end = ContinuousClock.now + ClusterShutdown.timeout
    while children.contains(where: { $0.process.exitStatus() == nil }), ContinuousClock.now < end {
      try? await Task.sleep(for: .milliseconds(20))
    }
    for (_, process) in children { process.signal(SIGKILL) }
  }

  /// Waits until the cluster has a leader and serves a linearizable read at its first endpoint.
  package func waitUntilServing() async throws(CommandFailure) {
    let entry = cluster.endpoints[0]
    try await wait(for: "the cluster to accept requests at \(entry)", at: entry) { client in
      guard let status = try? await client.status(), status.leader != nil else { return false }
      let count = RangeQuery(range: .all, content: .countOnly)
      return (try? await client.page(count)) != nil
    }
  }

  /// Waits until `node`, which has an empty disk, responds.
  package func waitUntilResponding(_ node: LocalCluster.Node) async throws(CommandFailure) {
    let endpoint = Endpoint(node.file.client)
    try await wait(for: "node \(node.file.id) to respond at \(endpoint)", at: endpoint) { _ in true
    }
  }

  /// Waits until `node` is a follower or the leader, or has had no leader for `electionTimeout`.
  /// - Returns: Whether there is a leader. There is none while too few nodes are running.
  package func waitUntilJoined(_ node: LocalCluster.Node) async throws(CommandFailure) -> Bool {
    let endpoint = Endpoint(node.file.client)
    var hasLeader = false
    var end: ContinuousClock.Instant?
    try await wait(for: "node \(node.file.id) to join at \(endpoint)", at: endpoint) { client in
      guard let status = try? await client.status() else { return false }
      hasLeader =
        status.leader != nil
        && status.nodes.contains { $0.id == NodeID(node.file.id) && $0.reachable }
      let deadline = end ?? .now + Self.electionTimeout
      end = deadline
      return hasLeader || status.leader == nil && .now > deadline
    }
    return hasLeader
  }

  /// Waits until a node of this cluster responds at `endpoint` and `isReached` returns true.
  private func wait(
    for goal: String, at endpoint: Endpoint, _ isReached: (KeyValueClient) async -> Bool
  ) async throws(CommandFailure) {
    let client = dialer.client(endpoint, within: .seconds(2))
    let end = ContinuousClock.now + Self.timeout
    var foreign: NodeInfoResponse?
    while true {
      for (node, process) in children {
        guard let status = process.exitStatus() else { continue }
        throw CommandFailure(
          "node \(node.file.id) exited with \(status): \(lastLine(of: node.log)) (\(node.log))")
      }
      if let response = try? await client.node() {
        let isOurs = try isOurs(response)
        if isOurs, await isReached(client) { return }
        foreign = isOurs ? nil : response
      }
      // If authentication is enabled and kvctl has no credentials, the checks above cannot succeed.
      // Accept the node's readiness instead.
      if await client.isReadyWithAuthEnabled() { return }
      guard !monitor.isInterrupted else { throw CommandFailure("interrupted") }
      guard ContinuousClock.now < end else { throw failure(goal, foreign) }
      try? await Task.sleep(for: .milliseconds(50))
    }
  }

  /// Whether the response comes from a node of this local cluster. Looks up the data directory for
  /// the reported node ID, and checks that the responding process holds that directory's lock.
  private func isOurs(_ response: NodeInfoResponse) throws(CommandFailure) -> Bool {
    guard let node = cluster.nodes.first(where: { NodeID($0.file.id) == response.id }),
      let process = try node.process()
    else { return false }
    return UInt32(process.namespacePID) == response.pid
  }

  private func failure(_ goal: String, _ foreign: NodeInfoResponse?) -> CommandFailure {
    let waited =
      "timed out after \(NumberFormat.seconds(Self.timeout / .seconds(1))) waiting for \(goal): "
    guard let foreign else {
      return CommandFailure(
        waited + "see \(cluster.directory)/n*/kvnode.log", status: .unavailable)
    }
    let owner = foreign.cluster.map { " of cluster \($0)" } ?? ""
    return CommandFailure(
      waited
        + "node \(foreign.id)\(owner), process \(foreign.pid), listens there, but its data is not "
        + "in \(cluster.directory)", status: .unavailable)
  }

  private func lastLine(of log: String) -> String {
    guard let text = try? InputFile(log, monitor: monitor).readAll(limit: 64 << 20) else {
      return "no output"
    }
    let line = text.split(separator: UInt8(ascii: "\n")).last.map { Array($0.suffix(500)) } ?? []
    return String(decoding: line, as: UTF8.self)
  }
}
