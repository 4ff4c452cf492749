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
  private let firstTerm: Term
  private let firstApplied: LogIndex
  private let began: Instant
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
    (self.world, firstTerm) = (world, world.leader?.process?.view.term ?? .zero)
    firstApplied = world.leader?.process?.view.applied ?? .zero
    began = world.now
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
    case .restartLeader:
      leader.process?.shutdownTransfers = ShutdownTransfers()
      world.enqueue(.stop, to: leader)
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
    let (start, applied) = (world.now, node.process?.replica.state.store.appliedIndex)
    let term = node.process?.view.term ?? .zero
    let answered = listener.track { [self, unowned node] in
      if hasHardStateStalled(since: start), hasQuorumStalled { return }
      if hasLostContestedTerm(node, term) { return }
      fail("a request at \(address) is reset")
    }
    context.submit(task.request(nil, timeToLive: .zero, .linearizable)) { [self] reply in
      context.end()
      answered()
      pending -= 1
      if case .failed(let error) = reply.body,
        !(hasHardStateStalled(since: start) && isFromFailedElection(error)),
        isRead || !isFromStopWithoutSuccessor(error, node, since: start),
        !isRead || !isFromLaggingNode(error, node, appliedAtStart: applied)
      {
        return fail("a request at \(address) fails: \(error)")
      }
      next()
    }
  }

  /// Disks still have latency spikes, and a voter sends nothing until its hard state is durable.
  /// A slow log write does not count, because heartbeats do not wait for it.
  private func hasHardStateStalled(since start: Instant) -> Bool {
    (world.membership?.voters ?? []).contains { id in
      world.node(id).hardStateStallEnd.map { $0 >= start } ?? false
    }
  }

  /// If such a stall silences the quorum for a whole lease, the fence must close.
  private var hasQuorumStalled: Bool {
    guard let leader = world.leader, let renewed = leader.process?.replica.state.core.leaseFrom
    else { return false }
    return leader.clock.local(world.now) >= renewed + world.settings.electionLeast * 9 / 10
  }

  /// Such a stall can also make the successor's election time out, so that no node leads.
  private func isFromFailedElection(_ error: ClientError) -> Bool {
    error.code == .noQuorum && error.outcome == .notApplied
      && world.nodes.contains { $0.process?.view.term ?? .zero > firstTerm.next }
  }

  /// A candidate whose campaign for `term` stalled campaigns again. That can depose the winner,
  /// which must release the VIP without a drain. The term in which the work began is never excused.
  private func hasLostContestedTerm(_ node: SimulatedNode, _ term: Term) -> Bool {
    term > firstTerm && node.process?.view.term ?? .zero > term
      && world.nodes.contains { $0 !== node && $0.stalledCampaignTerm == term }
  }

  /// With small append limits, a follower may never make up for such a stall, and with one entry
  /// per append, not for any latency spike. If it is stopping, it then cannot apply enough entries
  /// for a read before its drain times out. Small appends excuse no node that applies nothing.
  private func isFromLaggingNode(
    _ error: ClientError, _ node: SimulatedNode, appliedAtStart: LogIndex?
  ) -> Bool {
    let hasStalled = node.hardStateStallEnd ?? began > began
    let hasAdvanced =
      node.process?.replica.state.store.appliedIndex ?? .zero > appliedAtStart ?? .zero
    let advancesSlowly = world.parameters.appendBytes <= 100 && hasAdvanced
    return error.code == .stopping && (hasStalled || advancesSlowly)
      && world.leader?.process?.replica.state.core.votersInStep.contains(node.id) == false
  }

  /// A stopping leader exits without a transfer if the disks of two different successors stall,
  /// or if small appends leave every possible successor behind. Below level 5, a follower cannot
  /// then learn the outcome of a forwarded write (decision 73). A voter that applies nothing is no
  /// excuse.
  private func isFromStopWithoutSuccessor(
    _ error: ClientError, _ node: SimulatedNode, since start: Instant
  ) -> Bool {
    guard error.code == .connectionLost, error.outcome == .unknown,
      let store = node.process?.replica.state.store,
      store.level < ForwardedWriteID.level, let voters = world.membership?.voters.map(world.node)
    else { return false }
    let others = voters.filter { $0 !== node }
    let haveStalled = others.contains { $0.stoppedAfterStalledTransfersAt ?? start > start }
    let haveLagged = others.contains { $0.stoppedWithoutSuccessorAt ?? start > start }
    return (haveStalled || (haveLagged && world.parameters.appendBytes <= 100))
      && voters.compactMap(\.process).allSatisfy { $0.view.applied > firstApplied }
  }

  private func fail(_ description: String) { failure = failure ?? description }
}
