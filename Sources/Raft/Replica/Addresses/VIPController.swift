internal import AddressOwnership
internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import NetworkTypes
internal import PeerProtocol
internal import RaftCore
internal import RaftTypes

/// Decides when this node acquires, renews and releases the cluster's virtual IP.
struct VIPController: Sendable {
  private var ownership: VIPOwnershipStateMachine
  /// Nil if this node never holds the virtual IP.
  private var leasePolicy: AddressLeasePolicy?
  /// The Raft term in which this node gave up the virtual IP. It will not acquire the address again
  /// in that term.
  private var relinquished: Term?
  /// The last Raft term in which this node probed the network for another host using the virtual
  /// IP.
  private var probed = Term.zero
  /// The latest release of the virtual IP reported by a previous holder or its vipguard helper.
  private var released: VIPRelease?
  /// Why the probes cannot confirm that clients reach the VIP, if they cannot.
  var unverifiedReason: String?
  /// Why the probes show that clients do not reach the VIP, while this node stays fit to lead.
  var outage: String?
  private var failures = VIPFailureTracker()
  /// Publishes this node's client connections on the virtual IP to its peers.
  private var flowPublisher: VIPConnectionPublisher
  /// The client connections reported by another node that holds the virtual IP, kept for a
  /// failover.
  private var previousHolderFlows = VIPConnectionTable()
  private var lastHeldTerm = Term.zero
  private var closedFlows = RecentlyClosedFlows()
  private var tickles = TickleACKSchedule()

  init(_ settings: ReplicaSettings, at now: Instant) {
    ownership = VIPOwnershipStateMachine(
      lease: settings.consensus.minElectionTimeout.shortened, at: now)
    leasePolicy = settings.addressLeasePolicy
    flowPublisher = VIPConnectionPublisher(interval: settings.consensus.heartbeat)
  }

  var isHeld: Bool { ownership.isHolding }
  var isOnInterface: Bool { leasePolicy?.tier == .fence || leasePolicy?.tier == .lifetime }

  var nextDeadline: Instant {
    guard isHeld else { return ownership.nextDeadline }
    return min(ownership.nextDeadline, flowPublisher.nextDeadline, tickles.nextDeadline)
  }

  /// Whether the virtual IP cannot be held again before the next term.
  func isRelinquished(in term: Term) -> Bool { leasePolicy != nil && relinquished == term }

  func isWanted(in term: Term) -> Bool { leasePolicy != nil && relinquished != term }

  /// Prepares this node's virtual IP claim: the record in a new leader's first log entry that tells
  /// later leaders that it may be holding the address.
  func publishClaim(_ node: inout ReplicaState) {
    guard let leasePolicy else { return }
    node.core.claim =
      VIPClaim(
        node: node.settings.id, tier: leasePolicy.tier, releaseDelay: leasePolicy.releaseDelay
      )
      .encoded()[...]
  }

  // MARK: Acquiring and releasing the virtual IP

  mutating func handleDeadlines(_ node: inout ReplicaState) {
    if node.now >= ownership.lease || ownership.isPaused { updatePausePolicy(&node) }
    if let action = ownership.tick(at: node.now) { perform(action, &node) }
  }

  /// Decides whether an expired lease may pause the VIP, keeping its connections, or must release
  /// it. Pausing needs the nftables fence to block traffic at once, and is useless in a handover.
  private mutating func updatePausePolicy(_ node: inout ReplicaState) {
    ownership.mayPause =
      (isHeld || ownership.isPaused) && leasePolicy?.tier == .fence && node.core.takesProposals
      && !node.isHandingOver && !node.isLeaving
  }

  /// Acquires the virtual IP once the leader has applied its term's first entry and so can serve
  /// every request. Extends the lease on the address whenever a quorum acknowledges a heartbeat.
  mutating func reconcile(mayClaim: Bool, _ node: inout ReplicaState) {
    guard let leasePolicy else { return }
    // If a leadership transfer has just begun, release a paused VIP now, before a lease renewal can
    // unblock its traffic.
    if ownership.isPaused { handleDeadlines(&node) }
    if !isHeld, mayClaim, node.core.isLeader { claim(leasePolicy, &node) }
    guard let sent = node.core.leaseFrom else { return }
    handle(.leased(node.core.term, until: sent + leasePolicy.lease), &node)
  }

  private mutating func claim(_ leasePolicy: AddressLeasePolicy, _ node: inout ReplicaState) {
    let term = node.core.term
    if leasePolicy.waitsForPreviousHolder, probed < term {
      // Start probing the network for a previous holder now, so that the probe overlaps with
      // committing the term's first entry.
      probed = term
      node.effects.address.append(.probe)
    }
    guard case .leader(let leadership) = node.core.role, node.isEstablishedLeader,
      term > relinquished ?? .zero
    else { return }
    var from = Instant(nanoseconds: 0)
    if leasePolicy.waitsForPreviousHolder {
      let releaseDelay = node.store.addresses.releaseDelay(
        before: term, for: node.settings.id, released: released)
      if releaseDelay > .zero { from = leadership.lastLeaderContact + releaseDelay.stretched }
    }
    handle(.mayHold(term, from: from), &node)
  }

  /// Releases the virtual IP for the rest of `term`. The host removes the address before performing
  /// any other effect of this event-loop iteration.
  mutating func relinquish(in term: Term, _ node: inout ReplicaState) {
    relinquished = term
    handle(.mustRelease, &node)
  }

  /// Adopts a new lease policy for the virtual IP. A leader has recorded in the Raft log how long
  /// its host may keep using the address after a failure. If the new policy lengthens that time,
  /// the leader releases the address.
  mutating func leasePolicyChanged(_ new: AddressLeasePolicy, _ node: inout ReplicaState) {
    let isWeaker = new.releaseDelay > leasePolicy?.releaseDelay ?? .zero
    leasePolicy = new
    publishClaim(&node)
    if isWeaker, node.core.isLeader { relinquish(in: node.core.term, &node) }
  }

  /// Records that `peer` released the virtual IP for `term`, so that its successor need not wait.
  mutating func wasReleased(in term: Term, by peer: NodeID) {
    if term > released?.term ?? .zero { released = VIPRelease(term: term, by: peer) }
  }

  /// Handles the host's report that the virtual IP was acquired, refused or lost. Only failures
  /// that may be specific to this host make the node unfit to lead. An address conflict, or a port
  /// in use in a single-machine cluster, would affect any leader.
  mutating func handleHostEvent(
    _ event: VIPOwnershipEvent, _ fitness: inout LeaderEligibilityTracker,
    _ node: inout ReplicaState
  ) {
    switch event {
    case .claimed:
      fitness.addressAcquired()
      failures.reset()
    case .refused(let term, let rejection):
      if case .unavailable = rejection, leasePolicy?.tier != .loopback {
        fitness.addressFailed(in: term, at: node.now)
      }
      failures.recordFailure(rejection.message, at: node.now)
    case .lost(let term, .guardGone):
      if leasePolicy?.tier != .loopback { fitness.addressFailed(in: term, at: node.now) }
      failures.recordFailure(
        "the connection to vipguard was lost, so the node cannot hold the VIP in this Raft term",
        at: node.now)
    case .lost: updatePausePolicy(&node)
    case .mayHold, .leased, .mustRelease: break
    }
    handle(event, &node)
    // Give up the virtual IP for the rest of the term: the exiting vipguard helper may already have
    // announced its release to the peers.
    if case .lost(let term, .guardGone) = event { relinquish(in: term, &node) }
  }

  private mutating func handle(_ event: VIPOwnershipEvent, _ node: inout ReplicaState) {
    let wasHeld = isHeld
    if let action = ownership.step(event, at: node.now) { perform(action, &node) }
    guard !wasHeld, isHeld else { return }
    // Record in the Raft log that this node holds the virtual IP, which implies that no earlier
    // leader still holds it. Also prepare the log entry that will announce the address's release if
    // this node transfers leadership.
    let held = (failoverRecord(&node)?.encoded() ?? VIPClaimEvent.held.encoded())[...]
    node.queue.proposals.append(
      Proposal(ticket: ReplicaState.internalRequestID, payload: .address(held)))
    node.core.releaseNotice = VIPClaimEvent.released.encoded()[...]
    lastHeldTerm = node.core.term
    let flows = previousHolderFlows.inherit(in: node.core.term, adding: closedFlows.take())
    tickles = TickleACKSchedule(flows, at: node.now)
  }

  /// The VIP's downtime in this failover. Nil if the last holder logged its release, or if the time
  /// of its failure is unknown.
  private func failoverRecord(_ node: inout ReplicaState) -> VIPFailoverRecord? {
    guard let last = node.store.addresses.entries.last(where: { $0.heldAt != nil }),
      last.releasedAt == nil
    else { return nil }
    let contact = node.leaderContact.flatMap { $0.term == last.term ? $0.at : nil }
    let isPredecessor = last.term == node.precedingTerm
    let end = isPredecessor ? node.leaderLoss.time(before: node.core.term) : contact
    return end.map { VIPFailoverRecord(downtime: node.now.since($0)) }
  }

  /// Queues a virtual IP action for the host. An attempt to acquire the address (`.claim`) also
  /// discards the log entry prepared to announce its release (`releaseNotice`). The attempt can
  /// still succeed until its lease expires, so the log must not show the address as released.
  private func perform(_ action: VIPHostAction, _ node: inout ReplicaState) {
    if case .claim = action { node.core.releaseNotice = nil }
    node.effects.address.append(action)
  }

  // MARK: Reporting failures to acquire the virtual IP

  mutating func reportFailure(_ node: inout ReplicaState) {
    guard node.core.isLeader, !isHeld, leasePolicy != nil else {
      if failures.reason != nil { failures.reset() }
      return
    }
    guard let reason = failures.reasonToLog(at: node.now) else { return }
    node.effects.events.append(.lacksAddress(reason: reason))
  }

  func failureReason(at now: Instant) -> String? { failures.persistentReason(at: now) }

  /// What keeps this node from serving the virtual IP, if anything.
  func condition(_ addressProblem: String?, at now: Instant) -> NodeCondition? {
    guard leasePolicy != nil else { return nil }
    if isHeld, let addressProblem = addressProblem ?? outage {
      return NodeCondition(
        .vipBlocked, "holds the VIP, but cannot serve clients on it: \(addressProblem)")
    }
    if isHeld, let reason = unverifiedReason {
      return NodeCondition(
        .vipUnverified, "holds the VIP, but cannot verify that clients reach it: \(reason)")
    }
    if let reason = failureReason(at: now) {
      return NodeCondition(.vipLacking, "is leader but cannot acquire the VIP: \(reason)")
    }
    return addressProblem.map { NodeCondition(.vipUnable, "cannot hold the VIP: \($0)") }
  }

  /// Set if this node holds the virtual IP and none of the other voters is fit to.
  func standbyCondition(_ node: ReplicaState) -> NodeCondition? {
    guard isHeld, case .leader(let leadership) = node.core.role else { return nil }
    let others = leadership.progress.filter { peer, _ in
      peer != node.settings.id && node.core.membership?.isVoter(peer) == true
    }
    let hasStandby = others.contains { _, progress in
      guard let contact = progress.contact else { return false }
      return progress.isFit && node.now < contact + node.settings.consensus.maxElectionTimeout
    }
    guard !others.isEmpty, !hasStandby else { return nil }
    return NodeCondition(
      .vipNoStandby, "reports that the VIP has no standby: no other voter could hold it")
  }

  // MARK: Connections

  /// Whether the VIP is being acquired or is paused. Client connections can exist in both states.
  private var isClaiming: Bool {
    if case .claiming = ownership.state { true } else { ownership.isPaused }
  }

  mutating func flowsChanged(opened: [Flow], closed: [Flow], _ node: inout ReplicaState) {
    if isHeld || isClaiming { flowPublisher.change(opened: opened, closed: closed) }
    closedFlows.record(
      closed, isHeld: isHeld, retention: node.settings.consensus.heartbeat, at: node.now)
  }

  mutating func receive(_ update: VIPConnectionUpdate) {
    previousHolderFlows.apply(update)
    // A later holder has already sent tickle ACKs to this node's former clients.
    if update.term > lastHeldTerm { closedFlows = RecentlyClosedFlows() }
  }

  /// Schedules sending the full connection list, because a newly connected peer may have missed
  /// earlier updates.
  mutating func peerConnected() { flowPublisher.scheduleFullUpdate() }

  /// Publishes the virtual IP's open connections to the peers, and sends tickle ACKs to the
  /// previous holder's clients. A client's reply to a tickle ACK triggers a TCP reset, so the
  /// client reconnects without waiting for its own timeout.
  mutating func shareFlows(_ node: inout ReplicaState) {
    guard isHeld else {
      tickles = TickleACKSchedule()
      if !isClaiming { flowPublisher.reset() }
      return
    }
    for flows in tickles.takeDue(at: node.now) { node.effects.address.append(.tickle(flows)) }
    for update in flowPublisher.updates(in: node.core.term, at: node.now) {
      for peer in node.otherMembers { node.send(.flows(update), to: peer) }
    }
  }
}
