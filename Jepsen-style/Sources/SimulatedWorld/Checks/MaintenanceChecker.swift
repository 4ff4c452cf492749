internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import Faults
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes
internal import Replica

/// Checks that planned work on a healthy cluster fails no request of clients that never retry.
final class MaintenanceChecker {
  private enum Work: CaseIterable { case move, restartLeader, restartFollower, demoteLeader }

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
    }
    self.world = world
  }

  /// - Precondition: all faults are healed, and all nodes have converged.
  func run() throws(SimulationViolation) {
    guard let leader = world.leader, let voters = world.membership?.voters.map(world.node),
      voters.count >= 3, voters.allSatisfy(\.isUp), world.isAddressSettled,
      leader.process?.replica.state.core.hasFitSuccessor == true
    else { return }
    let follower = voters.filter { $0 !== leader }.pick(&world.clientRandom)
    let work = Work.allCases.pick(&world.clientRandom)
    world.note("!!", "planned work: \(work), with clients at \(leader.id) and \(follower.id)")
    for node in [nil, nil, leader, follower] { send(to: node) }
    try world.run(until: world.now + world.clientDelay() * 4)
    switch work {
    case .move: _ = world.sendOperatorRequest(follower, .transferLeadership(to: nil))
    case .restartLeader: world.enqueue(.stop, to: leader)
    case .restartFollower: world.enqueue(.stop, to: follower)
    case .demoteLeader: world.requestChange(.demote(leader.id), of: leader)
    }
    try world.runReadyNodes()
    try world.finishRestarts(of: voters)
    let hasMoved = try world.poll(until: world.now + world.timeout + .seconds(3)) {
      (work == .restartFollower || world.leader !== leader) && world.isAddressSettled
    }
    isSending = false
    try world.run(until: world.now + Self.timeout) { self.pending == 0 }
    if let failure = failure ?? (pending > 0 ? "a request is never answered" : nil) {
      throw SimulationViolation("maintenance: during \(work), \(failure)")
    }
    if hasMoved { world.statistics.plannedHandovers += 1 }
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
      if case .failed(let error) = reply.body,
        !isRead || !isFromLaggingNode(error, node, appliedAtStart: applied)
      {
        return fail("a request at \(address) fails: \(error)")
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
