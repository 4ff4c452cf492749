internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import NetworkTypes
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes
internal import VirtualIP

/// The cluster's virtual IP: when this node may hold it, and for how long.
struct ClusterAddress: Sendable {
  private var ownership: AddressOwnership
  /// Nil: this node never holds it.
  private var terms: AddressTerms?
  /// The term in which it was given up for good.
  private var relinquished: Term?
  /// The term for which the network was probed for another holder.
  private var probed = Term.zero
  /// The newest claim that has ended, as its holder or that one's guard reported.
  private var released: AddressRelease?
  private var absence = AddressAbsence()
  /// This node's own connections through the address.
  private var sharing: FlowSharing
  /// The holder's connections, if that is another node.
  private var inherited = FlowTable()
  private var tickling = Tickling()

  init(_ settings: ReplicaSettings, at now: Instant) {
    ownership = AddressOwnership(lease: settings.consensus.electionLeast.shortened, at: now)
    terms = settings.addressTerms
    sharing = FlowSharing(pace: settings.consensus.heartbeat)
  }

  var isHeld: Bool { ownership.isHolding }

  var nextDeadline: Instant {
    min(ownership.nextDeadline, sharing.nextDeadline, tickling.nextDeadline)
  }

  /// Whether it cannot be held again before the next term.
  func isSpent(in term: Term) -> Bool { terms != nil && relinquished == term }

  /// Sets the claim that this node puts into the first entry of its terms.
  func publishClaim(_ node: inout ReplicaState) {
    guard let terms else { return }
    node.core.claim =
      AddressClaim(node: node.settings.id, tier: terms.tier, linger: terms.linger).encoded()[...]
  }

  // MARK: Holding

  mutating func passTime(_ node: inout ReplicaState) {
    if let action = ownership.pass(at: node.now) { perform(action, &node) }
  }

  /// Claims the address once the term's first entry is applied, because from then on every request
  /// can be served. The responses of a quorum renew it.
  mutating func tend(_ node: inout ReplicaState) {
    guard let terms else { return }
    if !isHeld, node.core.isLeader { claim(terms, &node) }
    guard let sent = node.core.leaseFrom else { return }
    handle(.leased(node.core.term, until: sent + terms.lease), &node)
  }

  private mutating func claim(_ terms: AddressTerms, _ node: inout ReplicaState) {
    let term = node.core.term
    if terms.waits, probed < term {
      // The probe runs while the term's first entry is being committed.
      probed = term
      node.effects.address.append(.probe)
    }
    guard !node.isStopping, case .leader(let leadership) = node.core.role,
      node.store.appliedIndex >= leadership.termStart, term > relinquished ?? .zero
    else { return }
    var from = Instant(nanoseconds: 0)
    if terms.waits {
      let linger = node.store.addresses.linger(
        before: term, for: node.settings.id, released: released)
      if linger > .zero { from = leadership.heard + linger.stretched }
    }
    handle(.mayHold(term, from: from), &node)
  }

  /// Gives up the lease and the address, before anything else of this step is done.
  mutating func relinquish(in term: Term, _ node: inout ReplicaState) {
    relinquished = term
    handle(.mustRelease, &node)
  }

  /// A claim that promised more than the host can enforce must not be used.
  mutating func termsChanged(_ new: AddressTerms, _ node: inout ReplicaState) {
    let isWeaker = new.linger > terms?.linger ?? .zero
    terms = new
    publishClaim(&node)
    if isWeaker, node.core.isLeader { relinquish(in: node.core.term, &node) }
  }

  /// That member no longer holds the address of that term, so its successor need not wait.
  mutating func wasReleased(in term: Term, by peer: NodeID) {
    if term > released?.term ?? .zero { released = AddressRelease(term: term, by: peer) }
  }

  /// Only a problem that may be this host's own makes it a worse leader. Another host that answers
  /// for the address affects all members, and so does a taken socket in a local cluster.
  mutating func hostReported(
    _ event: AddressEvent, _ fitness: inout Fitness, _ node: inout ReplicaState
  ) {
    switch event {
    case .claimed:
      fitness.addressTaken()
      absence.ended()
    case .refused(let term, let refusal):
      if case .unavailable = refusal, terms?.tier != .loopback {
        fitness.addressFailed(in: term, at: node.now)
      }
      absence.refused(refusal.sentence, at: node.now)
    case .lost(let term, .guardGone):
      if terms?.tier != .loopback { fitness.addressFailed(in: term, at: node.now) }
      absence.refused(
        "the connection to vipguard was lost, so the node cannot hold the VIP in this Raft term",
        at: node.now)
    case .lost, .mayHold, .leased, .mustRelease: break
    }
    handle(event, &node)
    // On its way out, the guard may have told the peers that this term's hold has ended.
    if case .lost(let term, .guardGone) = event { relinquish(in: term, &node) }
  }

  private mutating func handle(_ event: AddressEvent, _ node: inout ReplicaState) {
    let wasHeld = isHeld
    if let action = ownership.step(event, at: node.now) { perform(action, &node) }
    guard !wasHeld, isHeld else { return }
    // The log records the start of the hold, because every earlier one has ended now, and its end.
    let held = AddressDeed.held.encoded()[...]
    node.queue.proposals.append(Proposal(ticket: ReplicaState.ownTicket, payload: .address(held)))
    node.core.farewell = AddressDeed.released.encoded()[...]
    tickling = Tickling(inherited.inherit(in: node.core.term), at: node.now)
  }

  /// While a claim is pending, nobody may declare this term's hold ended: the claim may still be
  /// carried out, even after a release, for as long as the lease lasts.
  private func perform(_ action: AddressAction, _ node: inout ReplicaState) {
    if case .claim = action { node.core.farewell = nil }
    node.effects.address.append(action)
  }

  // MARK: A leader without the address

  mutating func reportAbsence(_ node: inout ReplicaState) {
    guard node.core.isLeader, !isHeld, terms != nil else {
      if absence.reason != nil { absence.ended() }
      return
    }
    guard let reason = absence.news(at: node.now) else { return }
    node.effects.events.append(.lacksAddress(reason: reason))
  }

  func absenceReason(at now: Instant) -> String? { absence.lasting(at: now) }

  /// For the node's status.
  func remark(_ obstacle: String?, at now: Instant) -> String? {
    guard terms != nil else { return nil }
    return absenceReason(at: now).map { "is leader but cannot acquire the VIP: \($0)" }
      ?? obstacle.map { "cannot hold the VIP: \($0)" }
  }

  // MARK: Connections

  mutating func flowsChanged(opened: [Flow], closed: [Flow]) {
    if isHeld { sharing.change(opened: opened, closed: closed) }
  }

  mutating func receive(_ update: FlowUpdate) { inherited.take(update) }

  /// It may have missed earlier updates.
  mutating func peerConnected() { sharing.repeatAll() }

  /// Sends this holder's connections to the other nodes, and prompts the previous holder's clients
  /// to send something, which this node resets. Otherwise a client that waits for a response would
  /// wait until its own timeout.
  mutating func shareFlows(_ node: inout ReplicaState) {
    guard isHeld else {
      tickling = Tickling()
      return sharing.end()
    }
    for flows in tickling.pass(at: node.now) { node.effects.address.append(.tickle(flows)) }
    for update in sharing.updates(in: node.core.term, at: node.now) {
      for peer in node.otherMembers { node.send(.flows(update), to: peer) }
    }
  }
}
