internal import ClientProtocol
internal import Determinism
internal import Faults
internal import KeyValueClient
internal import RaftTypes

/// Corrupts the disks of a populated cluster in two phases, and measures the repair time. The first
/// phase corrupts a minority of the nodes. The second corrupts all nodes, but leaves each block of
/// data intact on one node. The cluster must repair itself without losing acknowledged data.
package struct CorruptionRepairTest: Sendable {
  /// The result of one of the two corruption phases.
  package struct PhaseResult: Sendable {
    package let name: String
    package let corruptedBytes: Int
    /// The time from starting the nodes until all corruption is repaired.
    package let seconds: Double
    package let problems: [String]

    package var secondsPer100MB: Double {
      corruptedBytes == 0 ? 0 : seconds * 1e8 / Double(corruptedBytes)
    }
  }

  /// The maximum time to wait for the repair, in nanoseconds.
  private static let timeout: UInt64 = 120_000_000_000
  private static let slice = 1 << 20

  private let nodes: ClusterProcesses
  private let client: KeyValueClient
  private let testData: CorruptionTestData
  private let takesSnapshot: Bool
  private let seed: UInt64

  /// Starts a cluster, writes `megabytes` of data, corrupts it and verifies the repair.
  /// - Parameter snapshot: Whether every node takes a snapshot before the corruption.
  package static func run(
    _ options: FaultTestOptions, megabytes: Int, snapshot: Bool, _ emit: @Sendable (String) -> Void
  ) async throws -> FaultTestResult.Status {
    let ids = (1...UInt64(options.nodes)).map { NodeID($0) }
    let subnet = try LoopbackSubnet()
    defer { withExtendedLifetime(subnet) {} }
    let network = try ProxyNetwork(ids, host: subnet.host(1), seed: options.seed)
    defer { network.close() }
    let home = options.directory + "/nodes"
    Directory.empty(home)
    let nodes = try ClusterProcesses(
      ids, on: network, in: home, try ExecutablePaths.find(), virtualAddress: nil)
    defer { nodes.killAll() }
    let client = KeyValueClient(
      ClientConfiguration(endpoints: ids.map(nodes.endpoint), deadline: .seconds(20)))
    let run = CorruptionRepairTest(
      nodes: nodes, client: client, testData: CorruptionTestData(client, megabytes: megabytes),
      takesSnapshot: snapshot, seed: options.seed)
    for id in ids { try nodes.start(id) }
    try await ClusterHealthCheck(nodes, client).waitUntilReady()
    try await run.testData.write()
    if snapshot { try await run.takeSnapshots() }
    emit("\(run.testData.count) values, \(megabytes) MB, are acknowledged")
    var problems = await ClusterHealthCheck(nodes, client).convergenceProblems()
    for phase in [try await run.corruptMinority(), try await run.corruptAllNodes()] {
      emit(phase.description)
      problems += phase.problems
    }
    return problems.isEmpty ? .passed : .failed
  }

  /// Requests a snapshot and waits until every node has written it.
  private func takeSnapshots() async throws {
    let longTimeoutClient = KeyValueClient(
      ClientConfiguration(
        endpoints: nodes.ids.map(nodes.endpoint), deadline: .seconds(60),
        replyTimeout: .seconds(60)))
    defer { longTimeoutClient.close() }
    for _ in 0..<5 {
      let position = try await longTimeoutClient.takeSnapshot().position
      let name = "snapshot-\(position.index.number)-\(position.term.number)"
      for _ in 0..<100 {
        let isEverywhere = nodes.ids.allSatisfy { id in
          Directory.names(in: nodes.data(id) + "/snapshots").contains(name)
        }
        if isEverywhere { return }
        try await Task.sleep(for: .milliseconds(100))
      }
      // The next loop iteration requests a snapshot again, because a node ignores the request while
      // it is still writing an earlier snapshot.
    }
    throw HarnessError("no snapshot is on every disk")
  }

  private func corruptMinority() async throws -> PhaseResult {
    let victims = Array(nodes.ids.prefix((nodes.ids.count - 1) / 2))
    return try await runPhase("a minority") { CorruptionPlan($0, victims: victims) }
  }

  private func corruptAllNodes() async throws -> PhaseResult {
    try await runPhase("all nodes in turn, one good copy each") { CorruptionPlan(rotatingOver: $0) }
  }

  private func runPhase(
    _ name: String, _ plan: ([NodeID: CorruptionPlan.DiskContents]) -> CorruptionPlan
  ) async throws -> PhaseResult {
    for id in nodes.ids { _ = nodes.kill(id) }
    var contents: [NodeID: CorruptionPlan.DiskContents] = [:]
    for id in nodes.ids {
      contents[id] = try LogCorruptor(nodes.data(id), SeededRandom(seed: 0)).contents()
    }
    let plan = plan(contents)
    var bytes = 0
    for id in nodes.ids {
      var corruptor = LogCorruptor(nodes.data(id), SeededRandom(seed: seed &+ id.number))
      bytes += try corruptor.corruptRecords { plan.mayCorrupt($0.number, of: id) }
      guard let snapshot = contents[id]?.snapshot else { continue }
      bytes += try corruptor.corrupt(snapshot, slice: Self.slice) {
        plan.mayCorruptSlice($0, of: id)
      }
    }
    let stopwatch = Stopwatch()
    for id in nodes.ids { try nodes.start(id) }
    var problems: [String] = []
    while stopwatch.now < Self.timeout {
      problems = try nodes.ids.flatMap { id in
        try LogCorruptor(nodes.data(id), SeededRandom(seed: 0)).unrepaired().prefix(3).map {
          "\(id): \($0)"
        }
      }
      problems += nodes.unexpectedExits.map { "\($0.id) died: \($0.ending)" }
      if problems.isEmpty { problems = await ClusterHealthCheck(nodes, client).laggingNodes() }
      if problems.isEmpty || !nodes.unexpectedExits.isEmpty { break }
      try await Task.sleep(for: .milliseconds(200))
    }
    let seconds = Double(stopwatch.now) / 1e9
    if nodes.unexpectedExits.isEmpty {
      do {
        let missing = try await testData.missing()
        if missing > 0 { problems.append("\(missing) values are not as they were acknowledged") }
      } catch {
        problems.append("the values cannot be read: \(error)")
      }
    }
    if bytes == 0 { problems.append("nothing was corrupted") }
    return PhaseResult(name: name, corruptedBytes: bytes, seconds: seconds, problems: problems)
  }
}

extension CorruptionRepairTest.PhaseResult: CustomStringConvertible {
  package var description: String {
    let amount = (Double(corruptedBytes) / 1e6).oneDecimal
    let head =
      "rot of \(name): \(amount) MB rotten, \(seconds.oneDecimal) s to repair "
      + "(\(secondsPer100MB.oneDecimal) s per 100 MB)"
    return ([head] + problems.map { "  " + $0 }).joined(separator: "\n")
  }
}
