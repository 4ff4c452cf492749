internal import ChildProcesses
internal import ClientProtocol
internal import Glibc
internal import KeyValueClient
internal import RaftTypes

/// Starts kvnodes of a local cluster and waits until they serve: they themselves, not another
/// cluster that answers at their addresses.
struct ClusterStart {
  /// How long a cluster may take from its start to its first read: recovery of the log and an
  /// election.
  static let patience: Duration = .seconds(60)

  /// How long a node that answers may know no leader: every profile elects one in less.
  private static let leaderPatience: Duration = .seconds(6)

  let cluster: LocalCluster
  let kvnode: String
  private(set) var children: [(node: LocalCluster.Node, process: ChildProcess)] = []

  init(_ cluster: LocalCluster, kvnode: String) {
    self.cluster = cluster
    self.kvnode = kvnode
  }

  /// Starts those of `nodes` that do not run yet.
  mutating func start(_ nodes: [LocalCluster.Node]) async throws(CommandFailure) {
    if let first = nodes.first { try Dialing.encrypt(asNodeWillIn: first.data) }
    try await AddressCheck.beforeStart(cluster)
    for node in nodes where try node.process() == nil {
      // --kvnode is a path, not a name to look up.
      let program = kvnode.contains("/") ? kvnode : "./" + kvnode
      let words = [program, "--config", node.configuration, "--node-data", node.data]
      do throws(SpawnError) {
        children.append((node, try ChildProcess(Invocation(words), as: .daemon, log: node.log)))
      } catch {
        throw CommandFailure(error.description)
      }
    }
  }

  /// Ends what was started here.
  func undo() async {
    for (_, process) in children { process.signal(SIGTERM) }
    let end = ContinuousClock.now + ClusterShutdown.timeout
    while children.contains(where: { $0.process.exitStatus() == nil }), ContinuousClock.now < end {
      try? await Task.sleep(for: .milliseconds(20))
    }
    for (_, process) in children { process.signal(SIGKILL) }
  }

  /// Until the cluster has a leader and answers a linearizable read through its address.
  func waitUntilServing() async throws(CommandFailure) {
    let entry = cluster.endpoints[0]
    try await wait(for: "the cluster to serve at \(entry)", at: entry) { client in
      guard let status = try? await client.status(), status.leader != nil else { return false }
      let count = RangeQuery(range: .all, content: .countOnly)
      return (try? await client.page(count)) != nil
    }
  }

  /// Until `node`, on an empty disk, answers for itself.
  func waitUntilWaiting(_ node: LocalCluster.Node) async throws(CommandFailure) {
    let place = node.file.client
    try await wait(for: "node \(node.file.id) to answer at \(place)", at: place) { _ in true }
  }

  /// Until `node` says itself that it follows or leads, or has found no leader for a while.
  /// - Returns: whether there is one. There cannot be while too few of the others run.
  func waitUntilJoined(_ node: LocalCluster.Node) async throws(CommandFailure) -> Bool {
    let place = node.file.client
    var hasLeader = false
    var end: ContinuousClock.Instant?
    try await wait(for: "node \(node.file.id) to join at \(place)", at: place) { client in
      guard let status = try? await client.status() else { return false }
      hasLeader =
        status.leader != nil
        && status.nodes.contains { $0.id == NodeID(node.file.id) && $0.reachable }
      let lastLook = end ?? .now + Self.leaderPatience
      end = lastLook
      return hasLeader || status.leader == nil && .now > lastLook
    }
    return hasLeader
  }

  /// Until a node of this cluster answers at `place` and `isReached` is true there.
  private func wait(
    for goal: String, at place: Endpoint, _ isReached: (KeyValueClient) async -> Bool
  ) async throws(CommandFailure) {
    let client = KeyValueClient(ClientConfiguration(toward: [place], deadline: .seconds(2)))
    let end = ContinuousClock.now + Self.patience
    var stranger: NodeAnswer?
    while true {
      for (node, process) in children {
        guard let ending = process.exitStatus() else { continue }
        throw CommandFailure(
          "node \(node.file.id) ended with \(ending): \(Self.lastLine(of: node.log)) (\(node.log))")
      }
      if let answer = try? await client.node() {
        let isOurs = try isOurs(answer)
        if isOurs, await isReached(client) { return }
        stranger = isOurs ? nil : answer
      }
      // Users must sign in there, and this process cannot.
      if await client.isClosedAndReady() { return }
      guard !Interruption.isRequested else { throw CommandFailure("interrupted") }
      guard ContinuousClock.now < end else { throw failure(goal, stranger) }
      try? await Task.sleep(for: .milliseconds(50))
    }
  }

  /// Whether the process that answered holds the directory of the node that it says to be.
  private func isOurs(_ answer: NodeAnswer) throws(CommandFailure) -> Bool {
    guard let node = cluster.nodes.first(where: { NodeID($0.file.id) == answer.id }),
      let process = try node.process()
    else { return false }
    return UInt32(process.ownPid) == answer.pid
  }

  private func failure(_ goal: String, _ stranger: NodeAnswer?) -> CommandFailure {
    let waited = "waited \(Figures.seconds(Self.patience / .seconds(1))) for \(goal) in vain: "
    guard let stranger else {
      return CommandFailure(
        waited + "see \(cluster.directory)/n*/kvnode.log", status: .unavailable)
    }
    let owner = stranger.cluster.map { " of cluster \($0)" } ?? ""
    return CommandFailure(
      waited
        + "node \(stranger.id)\(owner), process \(stranger.pid), answers there, which does not "
        + "run on \(cluster.directory)", status: .unavailable)
  }

  private static func lastLine(of log: String) -> String {
    guard let text = try? InputFile(log).readAll(limit: 64 << 20) else { return "no output" }
    let line = text.split(separator: UInt8(ascii: "\n")).last.map { Array($0.suffix(500)) } ?? []
    return String(decoding: line, as: UTF8.self)
  }
}
