internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import Exemptions
internal import Faults
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes
internal import Replica

/// Checks that planned work on a healthy cluster fails no request of clients that never retry.
final class MaintenanceChecker {
  enum Work: CaseIterable { case move, restartLeader, restartFollower, demoteLeader }

  private unowned let world: SimulatedCluster
  private var isSending = true
  private var pending = 0
  private var failure: String?

  init(_ world: SimulatedCluster) throws(SimulationViolation) {
    // A stuck drain outlasts the healing of the other faults, and its deadline resets requests.
    if let listener = world.leader?.process?.services.vipListener, listener.hasStuckDrain {
      let hasEnded = try world.poll(until: world.now + Self.timeout) {
        !listener.hasStuckDrain && world.isAddressSettled
      }
      guard hasEnded else { throw SimulationViolation("maintenance: a stuck drain never ends") }
      world.exempt(.stuckDrainAwaited)
    }
    self.world = world
  }

  /// - Precondition: all faults are healed, and all nodes have converged.
  func run() throws(SimulationViolation) {
    guard let leader = world.leader, let voters = world.membership?.voters.map(world.node) else {
      return world.exempt(.noLeaderAtStartOfCheck)
    }
    guard voters.count >= 3 else { return }
    guard voters.allSatisfy(\.isUp) else { return world.exempt(.voterIsUnusable) }
    guard world.isAddressSettled else { return world.exempt(.vipUnsettledBeforePlannedWork) }
    guard leader.process?.replica.state.core.hasFitSuccessor == true else {
      return world.exempt(.noFitSuccessor)
    }
    let follower = voters.filter { $0 !== leader }.pick(&world.clientRandom)
    let work = Work.allCases.pick(&world.clientRandom)
    world.note("!!", "planned work: \(work), with clients at \(leader.id) and \(follower.id)")
    for node in [nil, nil, leader, follower] { send(to: node) }
    try world.run(until: world.now + world.clientDelay() * 4)
    let isComplete = try complete(work, under: leader) { () throws(SimulationViolation) in
      switch work {
      case .move: _ = world.sendOperatorRequest(follower, .transferLeadership(to: nil))
      case .restartLeader: world.enqueue(.stop, to: leader)
      case .restartFollower: world.enqueue(.stop, to: follower)
      case .demoteLeader: world.requestChange(.demote(leader.id), of: leader)
      }
      try world.runReadyNodes()
      try world.finishRestarts(of: voters)
    }
    isSending = false
    try world.run(until: world.now + Self.timeout) { self.pending == 0 }
    if let failure = failure ?? (pending > 0 ? "a request is never answered" : nil) {
      throw SimulationViolation("maintenance: during \(work), \(failure)")
    }
    if isComplete { world.reach(.plannedHandover) }
  }

  /// Performs the work until leadership has moved, where it must, and the VIP serves again.
  /// - Returns: False if an exemption applied instead.
  @discardableResult
  func complete(
    _ work: Work, under leader: SimulatedNode, by perform: () throws(SimulationViolation) -> Void
  ) throws(SimulationViolation) -> Bool {
    let term = leader.process?.view.term
    for attempt in 0..<3 {
      if attempt > 0 { world.exempt(.plannedWorkRepeated) }
      try perform()
      let hasMoved = try world.poll(until: world.now + world.timeout + .seconds(3)) {
        (work == .restartFollower || world.leader !== leader) && world.isAddressSettled
      }
      if hasMoved { return true }
      guard world.isAddressSettled else {
        throw SimulationViolation("maintenance: after \(work), no leader serves the VIP")
      }
      if leader.process?.view.term != term {
        world.exempt(.leaderReturnsAfterHandover)
        return false
      }
    }
    if work == .demoteLeader, world.parameters.appendBytes <= 100,
      let inStep = leader.process?.replica.state.core.votersInStep,
      let voters = world.membership?.voters, (inStep.count - 1) * 2 <= voters.count - 1
    {
      world.exempt(.laggingVoterPreventsDemotion)
      return false
    }
    // With appends of one entry, a follower can fall behind the checker's own load.
    if work == .move, world.parameters.appendBytes <= 100,
      let inStep = leader.process?.replica.state.core.votersInStep,
      inStep.allSatisfy({ $0 == leader.id || world.isWitness(world.node($0)) })
    {
      world.exempt(.noFitSuccessor)
      return false
    }
    throw SimulationViolation("maintenance: \(work) never moves the leadership")
  }

  private static let timeout = TimeSpan.seconds(30)

  /// Sends the next request after a pause, to the VIP if `node` is nil.
  private func send(to node: SimulatedNode?) {
    world.check(every: world.clientDelay() * 8) { [self] in
      guard isSending else { return true }
      let target = node ?? world.vipHolders.first.map { world.nodes[$0] }
      guard let target, let services = target.process?.services else { return false }
      let listener = node == nil ? services.vipListener : services.ownListener
      guard listener.isAccepting, node != nil || target.process?.view.holdsAddress == true,
        let context = services.open(nil, as: world.trustedCaller, timeout: Self.timeout)
      else { return false }
      submit(in: context, to: target, listener, at: node.map { "\($0.id)" } ?? "the VIP") {
        self.send(to: node)
      }
      return true
    }
  }

  private func submit(
    in context: RequestContext, to node: SimulatedNode, _ listener: SimulatedListener,
    at address: String, then next: @escaping () -> Void
  ) {
    let isRead = world.clientRandom.chance(1, in: 4)
    let task: SimulatedClient.OperationKind =
      isRead ? .read(key: 0) : .write(key: 0, value: world.newValue())
    pending += 1
    let applied = node.process?.replica.state.store.appliedIndex
    let answered = listener.track { [self] in fail("a request at \(address) is reset") }
    context.submit(task.request(nil, timeToLive: .zero, .linearizable)) { [self] reply in
      context.end()
      answered()
      pending -= 1
      if case .failed(let error) = reply.body {
        guard isRead, isFromLaggingNode(error, node, appliedAtStart: applied) else {
          return fail("a request at \(address) fails: \(error)")
        }
        world.exempt(.laggingReaderStops)
      }
      next()
    }
  }

  /// With one entry per append, a follower may never make up for a latency spike. If it is
  /// stopping, it then cannot apply enough entries for a read before its drain times out. Small
  /// appends excuse no node that applies nothing.
  private func isFromLaggingNode(
    _ error: ClientError, _ node: SimulatedNode, appliedAtStart: LogIndex?
  ) -> Bool {
    let hasAdvanced =
      node.process?.replica.state.store.appliedIndex ?? .zero > appliedAtStart ?? .zero
    return error.code == .stopping && world.parameters.appendBytes <= 100 && hasAdvanced
      && world.leader?.process?.replica.state.core.votersInStep.contains(node.id) == false
  }

  private func fail(_ description: String) { failure = failure ?? description }
}
