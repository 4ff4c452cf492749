internal import Determinism
internal import RaftCore
internal import RaftTypes

/// Assigns IDs to node states and messages, and caches state transitions. The Raft core runs only
/// once for each combination of node state and action, even if that node state occurs in many
/// cluster states.
struct StateTransitionCache {
  /// The precomputed properties of a node state that cluster-wide invariants need.
  struct NodeInvariantInputs {
    let id: NodeID
    let term: Term
    let isLeader: Bool
    /// The interned ID of the node's list of log entries.
    let log: UInt32
    let committed: UInt32
    let stored: UInt32
    let hasHardStates: Bool
    let hasWrites: Bool
  }

  /// The result of applying an action to a node state.
  struct Transition {
    let node: UInt32
    let sent: [UInt32]
    let violation: ModelCheckViolation?
  }

  private(set) var nodes = InternTable<ModelNode>()
  private(set) var summaries: [NodeInvariantInputs] = []
  private(set) var messages = InternTable<Envelope>()
  private(set) var lists = InternTable<[Entry]>()
  private var outcomes = PairMemoTable<Transition>()
  private let votePromiseDuration: TimeSpan

  init(_ settings: Settings) { votePromiseDuration = settings.minElectionTimeout }

  mutating func number(of node: ModelNode) -> UInt32 {
    let number = nodes.number(of: node)
    if number == UInt32(summaries.count) { summaries.append(summarize(node)) }
    return number
  }

  func summary(_ node: UInt32) -> NodeInvariantInputs { summaries[Int(node)] }

  /// Returns the memoized result of applying `action` to `node`.
  /// - Parameter proposal: The number of the next proposal, which is also its payload.
  mutating func outcome(
    of action: ModelCheckerAction, at node: UInt32, proposal: UInt8
  ) -> Transition {
    let code = action == .propose ? action.code | UInt32(proposal) : action.code
    if let known = outcomes[node, code] { return known }
    var changed = nodes[node]
    let outcome: Transition
    do throws(ModelCheckViolation) {
      let output = try apply(&changed, to: action, proposal)
      var sent: [UInt32] = []
      for envelope in output.sent { sent.append(messages.number(of: envelope)) }
      outcome = Transition(node: number(of: changed), sent: sent, violation: nil)
    } catch {
      outcome = Transition(node: node, sent: [], violation: error)
    }
    outcomes[node, code] = outcome
    return outcome
  }

  private func apply(
    _ node: inout ModelNode, to action: ModelCheckerAction, _ proposal: UInt8
  ) throws(ModelCheckViolation) -> ModelNode.StepOutput {
    switch action {
    case .deliver(let number), .deliverCopy(let number):
      return try node.step(.received(messages[number]))
    // A candidate has no timer while it saves its vote.
    case .expire where node.core.nextDeadline == .distantFuture,
      .expireVotePromise where node.core.nextDeadline == .distantFuture:
      return ModelNode.StepOutput()
    case .expire:
      node.setClock(node.core.nextDeadline)
      return try node.step(.timePassed)
    case .expireVotePromise:
      if node.core.isLeader {
        node.setClock(node.clock + votePromiseDuration)
      } else {
        let deadline = node.core.nextDeadline
        node.setClock(Instant(nanoseconds: deadline.nanoseconds - 1))
      }
      return try node.step(.timePassed)
    case .propose:
      let payload = Payload.command([proposal])
      return try node.step(
        .propose([Proposal(ticket: UInt64(proposal), payload: payload)], .zero))
    case .saveHardState: return try node.saveHardState()
    case .saveLog: return try node.saveLog()
    case .restart:
      node.restart()
      return try skipStartupDelay(&node)
    }
  }

  /// Advances a restarted node's clock past the period in which it refuses to vote (Raft
  /// dissertation §4.2.3). No executions are missed, because any message from that period can also
  /// be delivered later.
  func skipStartupDelay(_ node: inout ModelNode) throws(ModelCheckViolation) -> ModelNode.StepOutput
  {
    node.setClock(node.clock + votePromiseDuration)
    return try node.step(.timePassed)
  }

  private mutating func summarize(_ node: ModelNode) -> NodeInvariantInputs {
    let core = node.core
    let log = core.log.entries(
      from: core.log.base.index.next, through: core.log.last.index, limit: .max)
    let committed = Array(log.prefix(core.commit.distance(from: .zero)))
    return NodeInvariantInputs(
      id: core.id, term: core.term, isLeader: core.isLeader, log: lists.number(of: log),
      committed: lists.number(of: committed), stored: lists.number(of: node.disk.entries),
      hasHardStates: !node.disk.pendingHardStates.isEmpty,
      hasWrites: !node.disk.pendingWrites.isEmpty)
  }
}
