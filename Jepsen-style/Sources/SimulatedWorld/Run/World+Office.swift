internal import ClientProtocol
internal import Determinism
internal import Faults
internal import RaftCore
internal import RaftTypes

// One leader stays in office, and every voter that can be reached has to catch up with it. An
// election would give each follower a new beginning, and hide that the leader had lost sight of
// one: so nobody may campaign meanwhile.
extension World {
  func runOfficePhase() throws(Violation) {
    guard swarm.keepsLeader else { return }
    note("!!", "heals everybody; the leader has to bring them into step")
    try heal(nodes)
    guard try areBroughtIntoStep() else { return }
    mayCampaign = false
    defer { mayCampaign = true }
    let probe = makeProbe()
    if nodes.shuffled(&diskDice).contains(where: putBack) { tally.faults.add(.oldCopy) }
    for _ in 0...diskDice.below(5) { try writeInOffice(probe) }
    // A promise may be tried before everybody is in step again: then it must allow for that.
    guard diskDice.chance(1, in: 2) else { return try tryPromise(probe) }
    guard try areBroughtIntoStep() else { return }
    tally.offices += 1
    try tryPromise(probe)
  }

  private func writeInOffice(_ probe: Int) throws(Violation) {
    guard let leader, let term = leader.process?.view.term else { return }
    // A connection may have to be made first, which takes longer than some elections.
    let isWritten = try succeeds(among: nodes.filter(\.isUp)) { (some, end) throws(Violation) in
      try self.write(probe, end, some)
    }
    if isWritten { return }
    guard self.leader === leader, leader.process?.view.term == term else { return }
    throw Violation("in office: \(leader.id) leads \(term), and nothing is written" + portraits)
  }

  /// Whether all who are up come into step under one leader. One that leads on while nothing moves
  /// has lost sight of somebody; that nobody leads is for the liveness phase to judge.
  private func areBroughtIntoStep() throws(Violation) -> Bool {
    var progress = -1
    for _ in 0..<Self.attempts {
      let term = leader?.process?.view.term
      try run(until: now + patience) { self.isInStep }
      if isInStep { return true }
      let moved = progressOf(nodes)
      if moved > progress {
        progress = moved
        continue
      }
      guard let leader, leader.process?.view.term == term else { return false }
      throw Violation(
        "in office: \(leader.id) leads on and does not bring everybody into step: "
          + (difference(among: nodes.filter(\.isUp)) ?? "they are equal") + portraits)
    }
    return false
  }

  private var isInStep: Bool {
    // What is cheap to look at comes first.
    guard leader != nil, let membership,
      nodes.allSatisfy({ node in
        node.process.map { $0.view.applied == oracle.end || membership.members[node.id] == nil }
          ?? true
      })
    else { return false }
    return difference(among: nodes.filter(\.isUp)) == nil
  }

  /// Every node in a line, for a person.
  private var portraits: String { nodes.map { "\n  " + portrait($0) }.joined() }

  // MARK: What the status says

  /// Somebody is told that so many more voters may fail, and as many do: the rest must go on.
  private func tryPromise(_ probe: Int) throws(Violation) {
    mayCampaign = true
    guard !isChangingMembers, let asked = nodes.filter(\.isUp).shuffled(&diskDice).first,
      let membership
    else { return }
    told = nil
    _ = ask(asked, .clusterStatus)
    try run(until: now + .seconds(2)) { self.told != nil }
    guard let status = told, status.canLose > 0, !isChangingMembers else { return }
    let voters = nodes.filter { $0.isUp && membership.isVoter($0.id) }
    let lost = Array(voters.shuffled(&diskDice).prefix(status.canLose))
    note("!!", "\(asked.id) says that \(status.canLose) may fail: \(lost.map(\.id)) do")
    for node in lost {
      die(node, .power)
      node.isGone = true
    }
    tally.promisesTried += 1
    let isKept = try succeeds(among: nodes.filter(\.isUp)) { (some, end) throws(Violation) in
      try self.write(probe, end, some)
    }
    guard isKept else {
      throw Violation(
        "status: \(asked.id) said that \(status.canLose) more may fail; without "
          + "\(lost.map(\.id)) nothing is written" + portraits)
    }
    if diskDice.chance(1, in: 2) { try demoteLiveVoter(probe) }
    for node in lost { node.isGone = false }
    try heal(nodes)
  }

  /// No voter can be spared any more, and an operator takes one away all the same. Whether the
  /// cluster accepts that or not, it must go on.
  private func demoteLiveVoter(_ probe: Int) throws(Violation) {
    guard let leader, let voters = membership?.voters.filter({ node($0).isUp }), !voters.isEmpty
    else { return }
    let victim = voters.pick(&diskDice)
    wish(.demote(victim), of: leader)
    try run(until: now + settings.electionMost * 2)
    if membership?.isVoter(victim) == true { tally.demotionsRejected += 1 }
    let goesOn = try succeeds(among: nodes.filter(\.isUp)) { (some, end) throws(Violation) in
      try self.write(probe, end, some)
    }
    guard goesOn else {
      throw Violation("membership: nothing is written after demoting \(victim)" + portraits)
    }
  }

  private var isChangingMembers: Bool {
    wishes.contains { now < $0.until } || possibleMemberships().contains { $0.isJoint }
      || possibleMemberships().count > 1
  }
}
