internal import ClientProtocol
internal import Determinism
internal import Exemptions
internal import Faults
internal import RaftTypes

extension Nemesis {
  /// Simulates a full disk on one random node.
  func fillDisk(_ random: inout SeededRandom) throws(HarnessError) -> ActiveFault? {
    let node = nodes.ids.pick(&random)
    guard claims.claim([node]) else { return nil }
    let data = nodes.data(node)
    let free = try TmpfsDisk.fill(data)
    let duration = Duration.milliseconds(1000 + random.below(4000))
    return ActiveFault(summary: "full disk of \(node)", duration: duration) {
      () async throws(HarnessError) in
      defer { self.claims.release([node]) }
      try TmpfsDisk.restoreCapacity(data)
      return free == 0 ? .injected("0 bytes were free") : .notInjected("\(free) bytes were free")
    }
  }

  /// Flips bits in a log segment or snapshot of a running or stopped node. After a restart, the
  /// node must repair the data from its peers.
  func flipBits(_ random: inout SeededRandom) async throws(HarnessError) -> ActiveFault? {
    guard let node = claimDamageVictim(&random) else { return nil }
    let isRunning = random.chance(1, in: 2)
    if !isRunning { _ = nodes.kill(node) }
    let files = FileCorruptor.files(nodes.data(node))
    let file = files.isEmpty ? nil : files.pick(&random)
    let offsets = try file.map { file throws(HarnessError) in
      try FileCorruptor.flip(file, bits: 1 + Int(random.below(4)), &random)
    }
    if isRunning { _ = nodes.kill(node) }
    let name = (file ?? "").split(separator: "/").suffix(2).joined(separator: "/")
    let summary = "flip \(offsets?.count ?? 0) bits of \(node) \(name)"
    return ActiveFault(summary: summary, duration: .milliseconds(200)) {
      () async throws(HarnessError) in
      let evidence = "bytes \(offsets ?? []) of \(name) changed"
      return try await self.startAndAwaitCatchUp(
        node, (offsets ?? []).isEmpty ? nil : evidence, mayWipe: false)
    }
  }

  /// Truncates a data file of a stopped node. If the node then refuses to start, the harness
  /// follows the advice in the node's error message and wipes the disk.
  func truncate(_ random: inout SeededRandom) async throws(HarnessError) -> ActiveFault? {
    guard let node = claimDamageVictim(&random) else { return nil }
    _ = nodes.kill(node)
    let files = FileCorruptor.files(nodes.data(node))
    let file = files.isEmpty ? nil : files.pick(&random)
    let length = try file.flatMap { file throws(HarnessError) in
      try FileCorruptor.truncate(file, &random)
    }
    let name = (file ?? "").split(separator: "/").suffix(2).joined(separator: "/")
    return ActiveFault(summary: "truncate \(node) \(name)", duration: .milliseconds(200)) {
      () async throws(HarnessError) in
      try await self.startAndAwaitCatchUp(
        node, length.map { "\(name) ends at \($0) now" }, mayWipe: true)
    }
  }

  /// Restarts one node with an empty disk. The cluster must readmit it automatically.
  func wipe(_ random: inout SeededRandom) async throws(HarnessError) -> ActiveFault? {
    guard let node = claimDamageVictim(&random) else { return nil }
    let isKilled = nodes.kill(node)
    nodes.wipe(node)
    let duration = Duration.milliseconds(200 + random.below(1500))
    return ActiveFault(summary: "wipe \(node)", duration: duration) {
      () async throws(HarnessError) in
      try await self.startAndAwaitCatchUp(
        node, isKilled ? "its directory was emptied" : nil, mayWipe: false)
    }
  }

  /// Reserves a random node for a disk fault. Returns nil if another fault is using the node or too
  /// many disks are already damaged.
  func claimDamageVictim(_ random: inout SeededRandom) -> NodeID? {
    let node = nodes.ids.pick(&random)
    guard claims.claim([node]) else { return nil }
    guard claims.markDamaged(node) else {
      claims.release([node])
      return nil
    }
    return node
  }

  /// Starts the node, waits up to 60 s for it to catch up, and makes it available to other faults
  /// again.
  func startAndAwaitCatchUp(
    _ node: NodeID, _ evidence: String?, mayWipe: Bool
  ) async throws(HarnessError) -> FaultInjectionResult {
    defer { claims.release([node]) }
    try nodes.start(node)
    let startTime = stopwatch.now
    var wiped = ""
    defer { if mayWipe { record(.wipeAfterTruncation, if: !wiped.isEmpty) } }
    while stopwatch.now - startTime < 60_000_000_000 {
      if await isCaughtUp(node) {
        claims.markRepaired(node)
        guard let evidence else { return .notInjected("the node held nothing to damage") }
        let milliseconds = (stopwatch.now - startTime) / 1_000_000
        return .injected("\(evidence); \(wiped)in step \(milliseconds) ms after its start")
      }
      if mayWipe, wiped.isEmpty, nodes.process(node)?.exitStatus() != nil {
        wiped = "it refused to start and got another disk; "
        _ = nodes.kill(node)
        nodes.wipe(node)
        try nodes.start(node)
      }
      try? await Task.sleep(for: .milliseconds(100))
    }
    // The node did not catch up. Leave it marked as damaged, so that later faults cannot damage a
    // majority of disks.
    recordProblem("\(node) did not catch up within 60 s of its start")
    return .injected("\(evidence ?? ""); \(wiped)not in step within 60 s")
  }

  /// Whether the node is a voter and has applied the leader's commit index.
  private func isCaughtUp(_ node: NodeID) async -> Bool {
    let health = ClusterHealthCheck(nodes, client)
    guard let leader = await leader(), let leaderStatus = await health.status(leader),
      let nodeStatus = await health.status(node)
    else { return false }
    return nodeStatus.appliedIndex >= leaderStatus.commitIndex
      && (nodeStatus.role == .follower || nodeStatus.role == .leader)
  }
}
