import ClientProtocol
import ClusterHarness
import KeyValueClient
import RaftTypes
import Testing

extension Cluster {
  /// Waits until a linearizable read succeeds, and returns the cluster status.
  @discardableResult
  func waitUntilServing() async throws -> ClusterStatus {
    try await eventually("the cluster serves") {
      guard (try? await client.page(RangeQuery(range: .all, content: .countOnly))) != nil,
        let status = try? await client.status(), status.leader != nil
      else { return nil }
      return status
    }
  }

  /// Waits for a leader and returns its ID.
  func leader() async throws -> Int {
    let leader = try await eventually("there is a leader") { try await waitUntilServing().leader }
    return Int(leader.number)
  }

  /// Makes a node the leader, for a test whose subject is not the transfer. A transfer fails if a
  /// sync outlasts the election timeout, which happens on a disk that other clusters share.
  func makeLeader(_ id: Int) async throws {
    _ = try await eventually("node \(id) leads") { () -> Bool? in
      if try await leader() == id { return true }
      let moved = try await ctl("leader", "move", "--to", "\(id)")
      try #require(moved.code == 0 || moved.errors.contains("transfer_failed"), "\(moved.errors)")
      return nil
    }
  }

  /// Returns the node's own status, or nil if it does not respond.
  func status(_ id: Int) async -> NodeStatus? {
    let status = try? await client(at: endpoint(id), deadline: .seconds(2)).status()
    return status?.nodes.first { $0.id == NodeID(UInt64(id)) }
  }

  /// Nodes write, send and repair snapshots at a low priority, so beside other tests that work
  /// takes many times as long as it does alone.
  private static let snapshotSeconds = 80

  /// Has the leader take a snapshot, and waits until it is written.
  func takeSnapshot() async throws {
    let saved = try await ctl("snapshot", "save", "--timeout", "\(Self.snapshotSeconds)s")
    try #require(saved.code == 0, "\(saved.errors)")
  }

  /// Waits until the nodes have applied the same entries, then checks that their state hashes
  /// match.
  func waitForConvergence(_ ids: [Int]? = nil, _ location: SourceLocation = #_sourceLocation)
    async throws
  {
    let wanted = ids ?? Array(self.ids)
    let states = try await eventually(
      "nodes \(wanted) have applied the same entries", within: .seconds(Self.snapshotSeconds)
    ) {
      var states: [NodeStatus] = []
      for id in wanted {
        guard let state = await status(id) else { return nil as [NodeStatus]? }
        states.append(state)
      }
      let isSame = Set(states.map(\.appliedIndex)).count == 1
      return isSame && states[0].appliedIndex == states[0].commitIndex ? states : nil
    }
    #expect(
      Set(states.map(\.stateHash)).count == 1, "equal entries, different states: \(states)",
      sourceLocation: location)
  }

  /// Returns all keys and values under `prefix`, at a single revision.
  func readAll(_ prefix: String) async throws -> [String: String] {
    var found: [String: String] = [:]
    for try await item in client.range(RangeQuery(range: .prefix(Array(prefix.utf8)[...]))) {
      found[String(decoding: item.key, as: UTF8.self)] = String(decoding: item.value, as: UTF8.self)
    }
    return found
  }
}
