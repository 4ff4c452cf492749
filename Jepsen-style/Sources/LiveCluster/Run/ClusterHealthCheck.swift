internal import ClientProtocol
internal import KeyValueClient
internal import RaftTypes

/// Checks readiness and convergence by querying each node's status.
struct ClusterHealthCheck: Sendable {
  private let nodes: ClusterProcesses
  private let client: KeyValueClient

  init(_ nodes: ClusterProcesses, _ client: KeyValueClient) {
    self.nodes = nodes
    self.client = client
  }

  /// Waits until a linearizable read succeeds.
  func waitUntilReady() async throws {
    for _ in 0..<600 {
      let count = RangeQuery(range: .all, content: .countOnly)
      if (try? await client.page(count)) != nil { return }
      if let (id, exitStatus) = nodes.unexpectedExits.first {
        throw HarnessError(
          "\(id) ended with \(exitStatus) at its start: \(TextFile.read(nodes.log(id)).suffix(500))"
        )
      }
      try await Task.sleep(for: .milliseconds(50))
    }
    throw HarnessError("the cluster did not serve within 30 s of its start")
  }

  /// Returns the node's own status, or nil if it does not respond.
  func status(_ id: NodeID) async -> NodeStatus? {
    let nodeClient = nodes.client(at: [nodes.endpoint(id)], deadline: .seconds(1))
    defer { nodeClient.close() }
    return (try? await nodeClient.status())?.nodes.first { $0.id == id }
  }

  /// Waits up to 20 s for all nodes to apply the same entries. Reports a timeout or differing state
  /// hashes.
  func convergenceProblems() async -> [String] {
    var states: [NodeStatus] = []
    for _ in 0..<200 {
      states = []
      for id in nodes.ids {
        if let state = await status(id) { states.append(state) }
      }
      let isSame =
        states.count == nodes.ids.count && Set(states.map(\.appliedIndex)).count == 1
        && states.allSatisfy { $0.appliedIndex == $0.commitIndex }
      if isSame {
        guard Set(states.map(\.stateHash)).count > 1 else { return [] }
        return ["equal entries, different states: " + Self.describe(states)]
      }
      try? await Task.sleep(for: .milliseconds(100))
    }
    let unreachable = nodes.ids.filter { id in !states.contains { $0.id == id } }
    return [
      "not in step 20 s after the run: " + Self.describe(states)
        + (unreachable.isEmpty ? "" : "; silent: \(unreachable.formatted)")
    ]
  }

  /// Describes the nodes that do not respond or have not applied the highest commit index.
  func laggingNodes() async -> [String] {
    var states: [NodeStatus] = []
    for id in nodes.ids {
      guard let state = await status(id) else { return ["\(id) does not answer"] }
      states.append(state)
    }
    let committed = states.map(\.commitIndex).max()
    return states.filter { $0.appliedIndex != committed }.map { "\($0.id) lags" }
  }

  private static func describe(_ states: [NodeStatus]) -> String {
    states.map {
      "\($0.id) at \($0.appliedIndex.number) of \($0.commitIndex.number), "
        + "state \(String($0.stateHash, radix: 16))"
    }.joined(separator: "; ")
  }
}
