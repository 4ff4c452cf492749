internal import AddressOwnership
internal import Determinism
internal import RaftCore
internal import RaftTypes

/// A planned leadership transfer. The leader drains the VIP's connections first, because requests
/// can neither commit during the transfer nor be answered after it.
struct LeaderHandover: Sendable {
  private enum Phase: Sendable {
    case idle
    case requested
    /// Clients are not disturbed until the successor has shown that it is alive and keeps up.
    case preparing(LivenessProbe)
    case draining
    case transferring(hasDrained: Bool)
  }

  private var phase = Phase.idle
  /// The node to transfer leadership to. Nil lets the Raft core choose.
  private var target: NodeID?
  private var term = Term.zero
  private(set) var nextDeadline = Instant.distantFuture

  var isActive: Bool { if case .idle = phase { false } else { true } }

  /// A request during a handover shares that handover's outcome.
  mutating func begin(to target: NodeID?, _ node: inout ReplicaState) {
    guard !isActive else { return }
    (self.target, term) = (target, node.core.term)
    phase = .requested
    nextDeadline = node.now + node.core.catchUpTimeout
  }

  mutating func drained(at now: Instant) {
    if case .draining = phase { nextDeadline = now }
  }

  /// - Returns: The outcome, if the handover has failed before it reached the Raft core.
  mutating func reconcile(_ vip: VIPController, _ node: inout ReplicaState)
    -> LeaderTransferOutcome?
  {
    let isLeading = node.core.isLeader && node.core.term == term
    switch phase {
    case .idle: break
    case .requested:
      guard isLeading else { return end(.notLeader) }
      phase = .preparing(node.core.beginProbe())
      node.queue.inputs.append(.timePassed)
    case .preparing(let probe):
      guard isLeading else { return end(.notLeader) }
      return prepare(probe, vip, &node)
    case .draining:
      guard isLeading else { return end(.notLeader) }
      if node.now >= nextDeadline || !vip.isHeld { transfer(hasDrained: vip.isHeld, &node) }
    case .transferring(let hasDrained):
      guard !isLeading || node.core.takesProposals else { break }
      if isLeading, hasDrained, vip.isHeld { node.effects.address.append(.resume) }
      return end(nil)
    }
    return nil
  }

  private mutating func prepare(
    _ probe: LivenessProbe, _ vip: VIPController, _ node: inout ReplicaState
  ) -> LeaderTransferOutcome? {
    let isOverdue = node.now >= nextDeadline
    // A voter that was slow recently is a better successor than one that cannot catch up.
    if isOverdue, target == nil { target = node.core.fitSuccessor(passing: probe) }
    guard let successor = target ?? node.core.successor, node.core.hasPassed(successor, probe)
    else { return isOverdue ? end(.abandoned) : nil }
    if vip.isHeld {
      node.effects.address.append(.drain)
      (phase, nextDeadline) = (.draining, node.now + node.settings.drainTimeout)
    } else if isOverdue || !vip.isWanted(in: term) {
      // Wait for a pending VIP claim before transferring. If it succeeded during the transfer,
      // clients would connect only to be reset.
      transfer(hasDrained: false, &node)
    }
    return nil
  }

  private mutating func transfer(hasDrained: Bool, _ node: inout ReplicaState) {
    (phase, nextDeadline) = (.transferring(hasDrained: hasDrained), .distantFuture)
    node.queue.inputs.append(.transfer(to: target))
  }

  private mutating func end(_ outcome: LeaderTransferOutcome?) -> LeaderTransferOutcome? {
    (phase, nextDeadline) = (.idle, .distantFuture)
    return outcome
  }
}
