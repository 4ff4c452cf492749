internal import Determinism
internal import Faults
internal import Glibc
internal import RaftTypes

extension Nemesis {
  /// Sends SIGKILL to one node, a majority or all nodes, and restarts them later.
  func kill(_ random: inout SeededRandom) async throws(HarnessError) -> ActiveFault? {
    let victims: [NodeID]
    switch random.below(10) {
    case 0: victims = nodes.ids
    case 1, 2: victims = Array(nodes.ids.shuffled(&random).prefix(nodes.ids.count / 2 + 1))
    case 3...5: victims = [await leader() ?? nodes.ids.pick(&random)]
    default: victims = [nodes.ids.pick(&random)]
    }
    guard claims.claim(victims) else { return nil }
    let killed = victims.filter { nodes.kill($0) }
    let duration = Duration.milliseconds(200 + random.below(3000))
    return ActiveFault(summary: "kill \(victims.formatted)", duration: duration) {
      () async throws(HarnessError) in
      defer { self.claims.release(victims) }
      for node in victims { try self.nodes.start(node) }
      return killed.count == victims.count
        ? .injected("\(killed.formatted) ended by signal 9")
        : .notInjected("only \(killed.formatted) ran")
    }
  }

  /// Pauses a minority of the nodes with SIGSTOP and resumes them with SIGCONT.
  func pause(_ random: inout SeededRandom) -> ActiveFault? {
    let count = 1 + Int(random.below(UInt64(max(1, (nodes.ids.count - 1) / 2))))
    let victims = Array(nodes.ids.shuffled(&random).prefix(count))
    guard claims.claim(victims) else { return nil }
    let processes = victims.compactMap { nodes.process($0) }
    for process in processes { process.signal(SIGSTOP) }
    let duration = Duration.milliseconds(300 + random.below(4000))
    return ActiveFault(summary: "pause \(victims.formatted)", duration: duration) {
      () async throws(HarnessError) in
      defer { self.claims.release(victims) }
      let stopped = processes.filter { $0.kernelState == "T" }.count
      for process in processes { process.signal(SIGCONT) }
      return stopped == victims.count
        ? .injected("\(stopped) stopped in the kernel until now")
        : .notInjected("\(stopped) of \(victims.count) were stopped")
    }
  }

  /// Stops one node gracefully and starts it again.
  func restart(_ random: inout SeededRandom) async throws(HarnessError) -> ActiveFault? {
    let leader = await leader()
    let node = random.chance(1, in: 2) ? leader ?? nodes.ids[0] : nodes.ids.pick(&random)
    guard claims.claim([node]) else { return nil }
    let exitStatus = await nodes.stop(node)
    let duration = Duration.milliseconds(100 + random.below(1500))
    return ActiveFault(summary: "restart \(node)", duration: duration) {
      () async throws(HarnessError) in
      defer { self.claims.release([node]) }
      try self.nodes.start(node)
      return exitStatus == .exit(0)
        ? .injected("ended with exit status 0 after SIGTERM")
        : .notInjected("ended with \(exitStatus.map { "\($0)" } ?? "nothing: it did not run")")
    }
  }

  /// Shifts one node's wall clock by up to 262 s in either direction, then restores it.
  func jumpClock(_ random: inout SeededRandom) throws(HarnessError) -> ActiveFault? {
    let node = nodes.ids.pick(&random)
    guard claims.claim([node]) else { return nil }
    let size = 5 + Int(random.below(258))
    let offset = random.chance(1, in: 2) ? size : -size
    let file = nodes.clockFile(node)
    try FakeClock.set(offset, file)
    let duration = Duration.milliseconds(2500 + random.below(3000))
    return ActiveFault(summary: "clock of \(node) \(offset) s", duration: duration) {
      () async throws(HarnessError) in
      defer { self.claims.release([node]) }
      let seen = HTTPDateHeader.offset(in: await self.nodes.get("/livez", of: node))
      try FakeClock.set(0, file)
      guard let seen else { return .notInjected("the node did not tell its time") }
      return abs(seen - offset) <= 2
        ? .injected("its answers were dated \(seen) s away")
        : .notInjected("its answers were dated \(seen) s away")
    }
  }
}

extension [NodeID] {
  /// The IDs formatted like `n1 n3`.
  var formatted: String { map(\.description).joined(separator: " ") }
}
