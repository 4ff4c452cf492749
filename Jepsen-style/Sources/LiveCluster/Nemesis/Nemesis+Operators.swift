internal import ClientProtocol
internal import Determinism
internal import Faults
internal import Glibc
internal import RaftTypes

// What operators do to machines and directories, with the best intentions.
extension Nemesis {
  /// A copy of a follower's directory is put back, while its leader stays in office. The others
  /// have what the node acknowledged since: more nobody can promise.
  func putBack(_ dice: inout Dice) async throws(LiveFailure) -> RunningFault? {
    guard let leader = await leader(), let node = follower(of: leader, &dice) else { return nil }
    let what = "put an old copy of \(node) back"
    let (data, copy) = (nodes.data(node), nodes.data(node) + ".copy")
    defer { Folder.remove(copy) }
    _ = await nodes.stop(node)
    try Folder.copy(data, to: copy)
    try nodes.start(node)
    let attendance = Attendance(nodes, client)
    let wait = 500 + dice.below(1500)
    try? await Task.sleep(for: .milliseconds(wait))
    let before = await attendance.status(node)
    _ = await nodes.stop(node)
    let others = nodes.ids.filter { $0 != node }
    guard let before, await attendance.have(others, applied: before.lastIndex, in: before.term)
    else {
      return RunningFault(what: what, hold: .zero) { () async throws(LiveFailure) in
        _ = try await self.revive(node, nil, mayWipe: false)
        return .notInjected("the others did not have all that it had acknowledged")
      }
    }
    Folder.empty(data)
    try Folder.copy(copy + "/.", to: data)
    let evidence = "it had \(before.lastIndex.number) entries when it stopped, under \(leader)"
    return RunningFault(what: what, hold: .zero) { () async throws(LiveFailure) in
      try await self.revive(node, evidence, mayWipe: false)
    }
  }

  /// A machine is cloned, and both run: the same member twice.
  func clone(_ dice: inout Dice) async throws(LiveFailure) -> RunningFault? {
    let node = nodes.ids.pick(&dice)
    guard claims.claim([node]) else { return nil }
    let copy = nodes.data(node) + ".clone"
    _ = await nodes.stop(node)
    try Folder.copy(nodes.data(node), to: copy)
    try nodes.start(node)
    let twin = try nodes.startClone(of: node, on: copy)
    let hold = Duration.milliseconds(1500 + dice.below(3000))
    return RunningFault(what: "clone \(node)", hold: hold) { () async throws(LiveFailure) in
      defer {
        Folder.remove(copy)
        self.claims.release([node])
      }
      let ending = twin.ended()
      twin.end()
      return .injected(
        ending.map { "the second one ended by itself: \($0)" } ?? "both ran until now")
    }
  }

  /// The leader's machine has a date more than a year ahead; then somebody corrects it.
  func misdate(_ dice: inout Dice) async throws(LiveFailure) -> RunningFault? {
    let node = await leader() ?? nodes.ids.pick(&dice)
    guard claims.claim([node]) else { return nil }
    // What its answers show is the time of the day.
    let hours = 2 + Int(dice.below(9))
    let file = nodes.clockFile(node)
    try FakeClock.set(400 * 86_400 + hours * 3600, file)
    let hold = Duration.milliseconds(2500 + dice.below(2000))
    return RunningFault(what: "date of \(node) 400 days ahead", hold: hold) {
      () async throws(LiveFailure) in
      defer { self.claims.release([node]) }
      let seen = ServerDate.offset(in: await self.nodes.get("/livez", of: node))
      try FakeClock.set(0, file)
      guard let seen else { return .notInjected("the node did not tell its time") }
      return abs(seen - hours * 3600) <= 2
        ? .injected("its answers were dated \(hours) h later in the day")
        : .notInjected("its answers were dated \(seen) s away")
    }
  }

  /// A node moves into a container, where it is process 1, and out again, on the same disk.
  func contain(_ dice: inout Dice) async throws(LiveFailure) -> RunningFault? {
    let node = nodes.ids.pick(&dice)
    guard claims.claim([node]) else { return nil }
    _ = await nodes.stop(node)
    nodes.contain(node, true)
    try nodes.start(node)
    let hold = Duration.milliseconds(1000 + dice.below(3000))
    return RunningFault(what: "container for \(node)", hold: hold) {
      () async throws(LiveFailure) in
      let number = self.nodes.process(node)?.numberInside
      let ending = await self.nodes.stop(node)
      self.nodes.contain(node, false)
      let evidence = "it was process \(number ?? 0) there, and ended with \(ending, default: "-")"
      let isInside = number == 1 && ending == .exit(0)
      let outcome = try await self.revive(node, evidence, mayWipe: false)
      return isInside ? outcome : .notInjected(evidence)
    }
  }

  private func follower(of leader: NodeID, _ dice: inout Dice) -> NodeID? {
    let node = nodes.ids.filter { $0 != leader }.pick(&dice)
    guard claims.claim([node]) else { return nil }
    guard claims.damage(node) else {
      claims.release([node])
      return nil
    }
    return node
  }
}

extension Attendance {
  /// Whether all of `some` come to have applied what stands at `index`, and to follow a leader of
  /// `term` or a later one; within 10 s.
  fileprivate func have(
    _ some: [NodeID], applied index: LogIndex, in term: Term
  ) async -> Bool {
    for _ in 0..<100 {
      var count = 0
      for id in some {
        guard let state = await status(id), state.appliedIndex >= index, state.term >= term,
          state.role == .leader || state.role == .follower
        else { break }
        count += 1
      }
      // What is applied may still be on its way to the disk.
      try? await Task.sleep(for: .milliseconds(count == some.count ? 300 : 100))
      if count == some.count { return true }
    }
    return false
  }
}
