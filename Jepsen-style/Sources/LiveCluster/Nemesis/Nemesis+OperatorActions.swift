internal import ClientProtocol
internal import Determinism
internal import Faults
internal import Glibc
internal import RaftTypes

// Faults that simulate operator actions, such as restoring a backup or cloning a machine.
extension Nemesis {
  /// Restores an old copy of a follower's data directory without changing the leader. The follower
  /// loses the entries that it acknowledged after the copy was made. That is safe only if the other
  /// nodes have all of those entries, so this method first checks that they do.
  func restoreOldCopy(_ random: inout SeededRandom) async throws(HarnessError) -> ActiveFault? {
    guard let leader = await leader(), let node = claimFollower(of: leader, &random) else {
      return nil
    }
    let summary = "put an old copy of \(node) back"
    let (data, copy) = (nodes.data(node), nodes.data(node) + ".copy")
    defer { Directory.remove(copy) }
    _ = await nodes.stop(node)
    try Directory.copy(data, to: copy)
    try nodes.start(node)
    let health = ClusterHealthCheck(nodes, client)
    let wait = 500 + random.below(1500)
    try? await Task.sleep(for: .milliseconds(wait))
    let before = await health.status(node)
    _ = await nodes.stop(node)
    let others = nodes.ids.filter { $0 != node }
    guard let before, await health.waitUntil(others, applied: before.lastIndex, in: before.term)
    else {
      return ActiveFault(summary: summary, duration: .zero) { () async throws(HarnessError) in
        _ = try await self.startAndAwaitCatchUp(node, nil, mayWipe: false)
        return .notInjected("the others did not have all that it had acknowledged")
      }
    }
    Directory.empty(data)
    try Directory.copy(copy + "/.", to: data)
    let evidence = "it had \(before.lastIndex.number) entries when it stopped, under \(leader)"
    return ActiveFault(summary: summary, duration: .zero) { () async throws(HarnessError) in
      try await self.startAndAwaitCatchUp(node, evidence, mayWipe: false)
    }
  }

  /// Clones a node and runs both copies with the same member identity.
  func clone(_ random: inout SeededRandom) async throws(HarnessError) -> ActiveFault? {
    let node = nodes.ids.pick(&random)
    guard claims.claim([node]) else { return nil }
    let copy = nodes.data(node) + ".clone"
    _ = await nodes.stop(node)
    try Directory.copy(nodes.data(node), to: copy)
    try nodes.start(node)
    let cloneProcess = try nodes.startClone(of: node, on: copy)
    let duration = Duration.milliseconds(1500 + random.below(3000))
    return ActiveFault(summary: "clone \(node)", duration: duration) {
      () async throws(HarnessError) in
      defer {
        Directory.remove(copy)
        self.claims.release([node])
      }
      let exitStatus = cloneProcess.exitStatus()
      cloneProcess.killAndWait()
      return .injected(
        exitStatus.map { "the second one ended by itself: \($0)" } ?? "both ran until now")
    }
  }

  /// Sets the leader's date more than a year ahead, then corrects it.
  func setWrongDate(_ random: inout SeededRandom) async throws(HarnessError) -> ActiveFault? {
    let node = await leader() ?? nodes.ids.pick(&random)
    guard claims.claim([node]) else { return nil }
    // Shift the hour as well as the day. The harness verifies this fault by reading the node's HTTP
    // Date header, and it parses only the time of day.
    let hours = 2 + Int(random.below(9))
    let file = nodes.clockFile(node)
    try FakeClock.set(400 * 86_400 + hours * 3600, file)
    let duration = Duration.milliseconds(2500 + random.below(2000))
    return ActiveFault(summary: "date of \(node) 400 days ahead", duration: duration) {
      () async throws(HarnessError) in
      defer { self.claims.release([node]) }
      let seen = HTTPDateHeader.offset(in: await self.nodes.get("/livez", of: node))
      try FakeClock.set(0, file)
      guard let seen else { return .notInjected("the node did not tell its time") }
      return abs(seen - hours * 3600) <= 2
        ? .injected("its answers were dated \(hours) h later in the day")
        : .notInjected("its answers were dated \(seen) s away")
    }
  }

  /// Restarts a node as PID 1 of a container, and later restarts it outside the container. The node
  /// keeps its data directory throughout.
  func moveToContainer(_ random: inout SeededRandom) async throws(HarnessError) -> ActiveFault? {
    let node = nodes.ids.pick(&random)
    guard claims.claim([node]) else { return nil }
    _ = await nodes.stop(node)
    nodes.setContainerized(node, true)
    try nodes.start(node)
    let duration = Duration.milliseconds(1000 + random.below(3000))
    return ActiveFault(summary: "container for \(node)", duration: duration) {
      () async throws(HarnessError) in
      let number = self.nodes.process(node)?.namespacePID
      let exitStatus = await self.nodes.stop(node)
      self.nodes.setContainerized(node, false)
      let evidence =
        "it was process \(number ?? 0) there, and ended with \(exitStatus, default: "-")"
      let isInside = number == 1 && exitStatus == .exit(0)
      let outcome = try await self.startAndAwaitCatchUp(node, evidence, mayWipe: false)
      return isInside ? outcome : .notInjected(evidence)
    }
  }

  private func claimFollower(of leader: NodeID, _ random: inout SeededRandom) -> NodeID? {
    let node = nodes.ids.filter { $0 != leader }.pick(&random)
    guard claims.claim([node]) else { return nil }
    guard claims.markDamaged(node) else {
      claims.release([node])
      return nil
    }
    return node
  }
}

extension ClusterHealthCheck {
  /// Waits up to 10 s until all `ids` are voters in `term` or later and have applied `index`.
  /// Returns false on timeout.
  fileprivate func waitUntil(
    _ ids: [NodeID], applied index: LogIndex, in term: Term
  ) async -> Bool {
    for _ in 0..<100 {
      var count = 0
      for id in ids {
        guard let state = await status(id), state.appliedIndex >= index, state.term >= term,
          state.role == .leader || state.role == .follower
        else { break }
        count += 1
      }
      // Wait longer once all nodes have applied the entry, because they may not have flushed it to
      // disk yet.
      try? await Task.sleep(for: .milliseconds(count == ids.count ? 300 : 100))
      if count == ids.count { return true }
    }
    return false
  }
}
