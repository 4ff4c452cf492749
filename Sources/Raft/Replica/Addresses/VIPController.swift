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
struct VIPController: Sendable {
  private var ownership: AddressOwnership
  /// Nil if this node never holds the virtual IP.
  private var terms: AddressLeasePolicy?
  /// The term in which the virtual IP was permanently released.
  private var relinquished: Term?
  /// The term for which the network was probed for another holder.
  private var probed = Term.zero
  /// The latest release reported by a previous holder or its guard.
  private var released: VIPRelease?
  private var failures = VIPFailureTracker()
  /// This node's own connections through the address.
  private var sharing: FlowUpdatePublisher
  /// The holder's connections, if that is another node.
  private var inherited = FlowTable()
  private var tickles = TickleACKSchedule()

  init(_ settings: ReplicaSettings, at now: Instant) {
    ownership = AddressOwnership(lease: settings.consensus.electionLeast.shortened, at: now)
    terms = settings.addressTerms
    sharing = FlowUpdatePublisher(interval: settings.consensus.heartbeat)
  }

  var isHeld: Bool { ownership.isHolding }

  var nextDeadline: Instant {
    min(ownership.nextDeadline, sharing.nextDeadline, tickles.nextDeadline)
  }

  /// Whether the virtual IP cannot be held again before the next term.
  func isRelinquished(in term: Term) -> Bool { terms != nil && relinquished == term }

  /// Sets the claim that this node puts into the first entry of its terms.
  func publishClaim(_ node: inout ReplicaState) {
    guard let terms else { return }
    node.core.claim =
      VIPClaim(node: node.settings.id, tier: terms.tier, linger: terms.linger).encoded()[...]
  }

  // MARK: Holding

  mutating func handleDeadlines(_ node: inout ReplicaState) {
    if let action = ownership.tick(at: node.now) { perform(action, &node) }
  }

  /// Claims the address once the term's first entry is applied, because from then on every request
  /// can be served. The responses of a quorum renew it.
  mutating func reconcile(_ node: inout ReplicaState) {
    guard let terms else { return }
    if !isHeld, node.core.isLeader { claim(terms, &node) }
    guard let sent = node.core.leaseFrom else { return }
    handle(.leased(node.core.term, until: sent + terms.lease), &node)
  }

  private mutating func claim(_ terms: AddressLeasePolicy, _ node: inout ReplicaState) {
    let term = node.core.term
    if terms.waitsForPreviousHolder, probed < term {
      // The probe runs while the term's first entry is being committed.
      probed = term
      node.effects.address.append(.probe)
    }
    guard !node.isStopping, case .leader(let leadership) = node.core.role,
      node.store.appliedIndex >= leadership.termStart, term > relinquished ?? .zero
    else { return }
    var from = Instant(nanoseconds: 0)
    if terms.waitsForPreviousHolder {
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

  /// Releases the virtual IP if the host can no longer enforce the fencing that this term's claim
  /// advertised.
  mutating func termsChanged(_ new: AddressLeasePolicy, _ node: inout ReplicaState) {
    let isWeaker = new.linger > terms?.linger ?? .zero
    terms = new
    publishClaim(&node)
    if isWeaker, node.core.isLeader { relinquish(in: node.core.term, &node) }
  }

  /// Records that `peer` released the virtual IP for `term`, so that its successor need not wait.
  mutating func wasReleased(in term: Term, by peer: NodeID) {
    if term > released?.term ?? .zero { released = VIPRelease(term: term, by: peer) }
  }

  /// Only a problem that may be specific to this host makes the node unfit to lead. An address
  /// conflict affects all members, as does a port in use in a local cluster.
  mutating func hostReported(
    _ event: AddressEvent, _ fitness: inout LeaderFitness, _ node: inout ReplicaState
  ) {
    switch event {
    case .claimed:
      fitness.addressAcquired()
      failures.reset()
    case .refused(let term, let rejection):
      if case .unavailable = rejection, terms?.tier != .loopback {
        fitness.addressFailed(in: term, at: node.now)
      }
      failures.recordFailure(rejection.message, at: node.now)
    case .lost(let term, .guardGone):
      if terms?.tier != .loopback { fitness.addressFailed(in: term, at: node.now) }
      failures.recordFailure(
        "the connection to vipguard was lost, so the node cannot hold the VIP in this Raft term",
        at: node.now)
    case .lost, .mayHold, .leased, .mustRelease: break
    }
    handle(event, &node)
    // The exiting guard may already have sent the release notice for this term.
    if case .lost(let term, .guardGone) = event { relinquish(in: term, &node) }
  }

  private mutating func handle(_ event: AddressEvent, _ node: inout ReplicaState) {
    let wasHeld = isHeld
    if let action = ownership.step(event, at: node.now) { perform(action, &node) }
    guard !wasHeld, isHeld else { return }
    // Log the acquisition, which implies that all earlier claims have ended, and prepare the
    // release record.
    let held = VIPClaimEvent.held.encoded()[...]
    node.queue.proposals.append(
      Proposal(ticket: ReplicaState.internalRequestID, payload: .address(held)))
    node.core.farewell = VIPClaimEvent.released.encoded()[...]
    tickles = TickleACKSchedule(inherited.inherit(in: node.core.term), at: node.now)
  }

  /// No release may be recorded while a claim is pending, because the claim can still take effect
  /// until its lease expires.
  private func perform(_ action: AddressAction, _ node: inout ReplicaState) {
    if case .claim = action { node.core.farewell = nil }
    node.effects.address.append(action)
  }

  // MARK: A leader without the address

  mutating func reportFailure(_ node: inout ReplicaState) {
    guard node.core.isLeader, !isHeld, terms != nil else {
      if failures.reason != nil { failures.reset() }
      return
    }
    guard let reason = failures.reasonToLog(at: node.now) else { return }
    node.effects.events.append(.lacksAddress(reason: reason))
  }

  func failureReason(at now: Instant) -> String? { failures.persistentReason(at: now) }

  /// The virtual IP warning for the node's status, if any.
  func warning(_ addressProblem: String?, at now: Instant) -> String? {
    guard terms != nil else { return nil }
    return failureReason(at: now).map { "is leader but cannot acquire the VIP: \($0)" }
      ?? addressProblem.map { "cannot hold the VIP: \($0)" }
  }

  // MARK: Connections

  mutating func flowsChanged(opened: [Flow], closed: [Flow]) {
    if isHeld { sharing.change(opened: opened, closed: closed) }
  }

  mutating func receive(_ update: FlowUpdate) { inherited.apply(update) }

  /// Schedules a full flow update, because the peer may have missed earlier ones.
  mutating func peerConnected() { sharing.scheduleFullUpdate() }

  /// Sends this holder's connections to the other nodes, and prompts the previous holder's clients
  /// to send something, which this node resets. Otherwise a client that waits for a response would
  /// wait until its own timeout.
  mutating func shareFlows(_ node: inout ReplicaState) {
    guard isHeld else {
      tickles = TickleACKSchedule()
      return sharing.end()
    }
    for flows in tickles.takeDue(at: node.now) { node.effects.address.append(.tickle(flows)) }
    for update in sharing.updates(in: node.core.term, at: node.now) {
      for peer in node.otherMembers { node.send(.flows(update), to: peer) }
    }
  }
}
