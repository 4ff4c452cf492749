internal import AddressOwnership
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import NetworkTypes
internal import RaftCore
internal import RaftTypes

/// Manages the service addresses (floating IPs) assigned to this node. On the leader, it also
/// decides which node gets each address. The assignments are kept in the replicated store.
struct ServiceAddressController: Sendable {
  private var holder: ServiceAddressHolder
  private(set) var moves = AddressMoveCounter()
  private var balancers = BalancerRelay()
  private var scheduler: ServiceAddressScheduler
  private var forcedPins = ForcedPinCoordinator()
  private var candidacies = RecordedCandidacies()
  private var firstLeader: AddressClusterView.FirstLeader?
  /// The hash of the address table when it was last processed.
  private var knownTableHash: UInt64?
  private var knownLeader: NodeID?
  private var knownLeaderSince = Instant(nanoseconds: 0)
  /// An upper bound on the log indexes of the address assignments that this node has proposed so
  /// far. Rejected proposals never reach the log.
  private var proposedThrough = LogIndex.zero
  /// Whether any service address is configured or still being released.
  private var isInUse = false
  /// Whether this node should neither lead nor hold addresses: it is drained, or is stopping while
  /// it holds an address with the `leader` policy, which would otherwise move twice.
  private(set) var isDrained = false
  /// Until this time, a drained leader postpones planned address moves for the next leader to make.
  private var defersMovesUntil: Instant?
  /// The progress of moving this node's addresses away. Nil unless the node is stopping.
  private var handover: AddressHandover?
  private var commits = CommitNotifier()

  /// - Parameter runID: Must differ for each process start.
  init(_ settings: ReplicaSettings, runID: UInt64) {
    scheduler = ServiceAddressScheduler(settings.addressTiming)
    holder = ServiceAddressHolder(
      node: settings.id, runID: runID, settings.addressTiming,
      servesAddresses: settings.servesAddresses)
  }

  func nextDeadline(_ node: inout ReplicaState) -> Instant {
    let next = min(
      scheduler.nextDeadline, forcedPins.nextDeadline,
      holder.nextDeadline(hasLeader: node.core.leader != nil && node.isLive))
    guard let end = handover?.deadline, end > node.now else { return next }
    return min(next, end)
  }

  /// - Returns: Whether requests or proposals may have been queued.
  mutating func reconcile(
    _ requests: inout ClientRequestCoordinator, _ node: inout ReplicaState
  ) -> Bool {
    if firstLeader == nil { firstLeader = node.currentLeaderObservation }
    if forcedPins.reconcile(&requests, &holder, &node) { knownTableHash = nil }
    if isInUse, candidacies.update(&node) { knownTableHash = nil }
    guard node.isLive || forcedPins.hasDefinitions || isInUse else { return false }
    if node.isLeaving, handover == nil {
      handover = holder.beginHandover(at: node.now)
      updateHandover(&node)
    }
    syncTable(&node)
    guard isInUse else { return false }
    if handover != nil, node.core.leader == nil || isYielding(node) { handover?.forgetRenewals() }
    commits.reconcile(&node)
    node.effects.services += holder.reconcile(at: node.now)
    reportHealth(&requests, &node)
    assign(&node)
    return true
  }

  private mutating func syncTable(_ node: inout ReplicaState) {
    guard knownTableHash != node.store.servicesHash else { return }
    let table = node.store.services
    knownTableHash = table.stateHash
    updateHandover(&node)
    commits.notifyOfAppliedEntries(&node)
    let entries = table.entries.values
    _ = candidacies.update(&node)
    let local = candidacies.apply(to: forcedPins.entries(of: table), on: node.settings.id)
    // Update even if this node serves no addresses: the leader may need every member's report.
    holder.update(local, at: node.now)
    scheduler.update(entries, index: node.store.appliedIndex, at: node.now)
    balancers.retain(table)
    moves.update(entries, isReplay: node.isReplayingLog)
    isInUse = !table.entries.isEmpty || !holder.isIdle
    if !isInUse { scheduler.stepDown() }
    // The hosts on a roster must confirm a removal.
    node.effects.serviceTable = local.filter { !$0.isLeaving || $0.roster != nil }
  }

  var held: [IPAddress] { holder.held }
  var views: SortedMap<IPAddress, SegmentView> { holder.elections.views }
  var overlaps: SortedMap<IPAddress, UInt64> { holder.elections.overlaps }

  /// The definition that the host uses. After a forced pin, the store's may be older.
  func definition(of address: IPAddress, _ node: ReplicaState) -> ServiceAddress? {
    candidacies.entries[address]?.service ?? forcedPins.definitions[address]
      ?? node.store.services.entries[address]?.service
  }

  func isServing(_ address: IPAddress) -> Bool { holder.isServing(address) }

  func isLocallyHealthy(_ address: IPAddress) -> Bool { holder.isLocallyHealthy(address) }

  mutating func setPaths(_ verdicts: SortedMap<IPAddress, PathVerdict>, at now: Instant) {
    holder.setPaths(verdicts, at: now)
  }

  var riskCondition: NodeCondition? {
    holder.warning.map { address, text, count in
      NodeCondition(
        .addressAtRisk, "\(text) (\(address)\(count > 1 ? " and \(count - 1) more" : ""))")
    }
  }

  /// Nil except on the leader.
  func overview(_ node: ReplicaState) -> ServiceAddressOverview? {
    guard node.isEstablishedLeader else { return nil }
    let overview = scheduler.overview(
      node.store.services.entries.values, node.addressClusterView, at: node.now)
    return balancers.complete(overview, at: node.now)
  }

  /// Nil except on the leader.
  func summaries(_ node: ReplicaState) -> [AddressSummary]? {
    guard node.isEstablishedLeader else { return nil }
    return isInUse ? overview(node)?.summaries : []
  }

  /// The addresses as far as this node knows them without a leader. It cannot know whether the
  /// other hosts serve them.
  func localOverview(_ node: ReplicaState) -> ServiceAddressOverview {
    let entries = forcedPins.loggedEntries ?? forcedPins.entries(of: node.store.services)
    let lines = candidacies.apply(to: entries, on: node.settings.id).map { entry in
      let address = entry.service.address
      var line = ServiceAddressOverview.AddressStatus(entry: entry, mayFail: 0)
      let here = "node \(node.settings.id.number)"
      line.condition =
        if !holder.held.contains(address) {
          .init(.unknown, "is not held on \(here); a majority of the voters may be serving it")
        } else if holder.isServing(address) {
          .init(.serving, "is served by \(here), with no known standby")
        } else {
          .init(.down, "is held on \(here), but is not healthy there")
        }
      showElection(in: &line, node)
      return line
    }
    return ServiceAddressOverview(lines: lines, candidates: [])
  }

  /// The leader's conditions about service addresses, outages first: at most three, plus a count of
  /// the rest.
  static func conditions(for addresses: [AddressSummary]) -> [NodeCondition] {
    var all: [(code: HealthCode, text: String)] = []
    for code in [
      HealthCode.addressDown, .addressUnknown, .addressNoFailover, .addressWithoutQuorum,
    ] {
      for address in addresses where address.code == code {
        all.append((code, "that \(address.name) at \(address.address) \(address.problem)"))
      }
    }
    var shown = Array(all.prefix(3))
    if all.count > 3 {
      shown.append((.addressNoFailover, "\(all.count - 3) more problems with service addresses"))
    }
    let suffix = ": see kvctl address ls"
    return shown.map { code, text in
      NodeCondition(
        code, "reports \(text)".clipped(to: Limits.warningBytes - suffix.utf8.count) + suffix)
    }
  }

  // MARK: Handing over before a stop

  private mutating func updateHandover(_ node: inout ReplicaState) {
    let (table, id) = (node.store.services, node.settings.id)
    handover?.update(table.entries.values)
    let followsLeader = table.entries.contains {
      $1.service.policy == .leader && $1.hold?.node == id && $1.hold?.pin == nil
    }
    isDrained = table.drained.contains(id) || node.isLeaving && followsLeader
    defersMovesUntil = isDrained ? defersMovesUntil ?? node.now + node.settings.stopTimeout : nil
  }

  /// Whether this node leads, but leaves planned moves to its successor.
  private func isYielding(_ node: ReplicaState) -> Bool {
    node.core.isLeader
      && (!node.core.takesProposals
        || node.now < defersMovesUntil ?? node.now && node.core.hasFitSuccessor)
  }

  /// Whether a stopping node has nothing left that another node could take over.
  func hasHandedOver(_ node: ReplicaState) -> Bool {
    guard isInUse, let handover else { return true }
    if node.core.isLeader {
      if scheduler.hasNoSuccessors(node.addressClusterView, at: node.now) { return true }
      if isYielding(node) { return false }
      if scheduler.hasAssignmentAwaitingFirstLease(node.store.services.entries.values, at: node.now)
      {
        return false
      }
    }
    // An elected holder keeps an address for a moment after the leader has assigned it elsewhere.
    return handover.isFinished(at: node.now)
      && !holder.held.contains {
        guard let entry = node.store.services.entries[$0], entry.isOnSegment else { return false }
        return entry.hold?.node ?? node.settings.id != node.settings.id
      }
  }

  func handoverTimeout(_ node: ReplicaState) -> TimeSpan {
    let own = node.store.services.entries.values.filter { $0.hold?.node == node.settings.id }
    return node.settings.stopTimeout
      + AddressHandover.timeout(for: own, node.settings.addressTiming)
  }

  mutating func relay(_ update: BalancerUpdate, from sender: NodeID, _ node: inout ReplicaState) {
    balancers.handle(update, from: sender, elected: views[update.address]?.holder, &node)
  }

  // MARK: Pins

  /// Whether each address is pinned, in the table or on this host.
  func pins(_ node: ReplicaState) -> SortedMap<IPAddress, Bool> {
    var pins = SortedMap(node.store.services.entries.map { ($0, $1.hold?.pin != nil) })
    for address in holder.pinned { pins[address] = true }
    return pins
  }

  func rejectedPins(at now: Instant) -> [IPAddress] { holder.rejectedPins(at: now) }

  /// Status warnings that only this host can give: addresses kept without a leader, and rejected
  /// pins.
  func pinConditions(_ node: ReplicaState) -> [NodeCondition] {
    func names(_ addresses: [IPAddress]) -> String? {
      addresses.first.map {
        "\($0)" + (addresses.count > 1 ? " and \(addresses.count - 1) more" : "")
      }
    }
    let kept = names(node.core.leader == nil ? holder.pinned : []).map {
      NodeCondition(.addressPinned, "keeps \($0) pinned, without failover")
    }
    let rejected = names(rejectedPins(at: node.now)).map {
      NodeCondition(
        .pinRejected,
        "had a pin of \($0) that the cluster rejected: two hosts may have served it; check its data"
      )
    }
    let elected = names(node.core.leader == nil ? views.keys.filter(held.contains) : []).map {
      NodeCondition(.addressWithoutQuorum, "holds \($0) without a quorum")
    }
    return [kept, rejected, elected].compactMap { $0 }
  }

  // MARK: Holding service addresses on this node

  mutating func handle(_ event: ServiceAddressEvent, to address: IPAddress, at now: Instant) {
    holder.handle(event, to: address, at: now)
    if case .recorded(let entry) = event {
      (candidacies.entries[address], knownTableHash, isInUse) = (entry, nil, true)
    }
    // The host may have a pin of an address that is not in the table.
    if !holder.isIdle { isInUse = true }
  }

  mutating func setExpiryMargin(_ slack: TimeSpan) { holder.expiryMargin = slack }

  /// Sends this node's health report to the leader. The response renews this node's leases on its
  /// service addresses.
  private mutating func reportHealth(
    _ requests: inout ClientRequestCoordinator, _ node: inout ReplicaState
  ) {
    guard let leader = node.core.leader, node.isLive else { return }
    if leader != knownLeader {
      // The leader changed, so cancel any health report sent to the old leader and report to the
      // new one right away. This node could not renew its address leases during the election, so
      // they could expire before the old report times out.
      (knownLeader, knownLeaderSince) = (leader, node.now)
      updateHandover(&node)
      if requests.cancelOwnCalls(newLeader: leader) { holder.handleResponse(nil, at: node.now) }
      holder.reportSoon(at: node.now)
    }
    let applied = node.store.appliedIndex
    guard var report = holder.takeDueReport(applied: applied, at: node.now) else { return }
    if node.store.level < .extendedChecks { report.health = report.health.withoutOutput }
    let call = ClientCall(
      .services(.report(report)),
      timeoutMilliseconds: UInt32(
        clamping: node.settings.consensus.maxElectionTimeout.milliseconds),
      caller: node.store.requiresAuthentication ? .cluster : nil)
    requests.begin(call, .selfIssued, &node)
  }

  mutating func receive(_ response: ClientReply.Body, at now: Instant) {
    if case .services(.allowed(let numbers)) = response {
      holder.handleResponse(numbers, at: now)
      handover?.handleResponse(numbers, leaderSince: knownLeaderSince, at: now)
    } else if case .services(.pinsRejected(let addresses, let numbers)) = response {
      receive(.services(.allowed(numbers)), at: now)
      holder.handleRejectedPins(addresses, at: now)
    } else {
      holder.handleResponse(nil, at: now)
    }
  }

  // MARK: Assigning service addresses on the leader

  mutating func wasReleased(_ assignment: UInt64, by peer: NodeID) {
    scheduler.released(assignment, by: peer)
  }

  mutating func markUnreachable(_ peer: NodeID) { scheduler.markUnreachable(peer) }

  private mutating func assign(_ node: inout ReplicaState) {
    guard node.core.isLeader else { return scheduler.stepDown() }
    scheduler.becomeLeader(node.core.term, at: node.now)
    guard node.isEstablishedLeader, scheduler.isDue(at: node.now) else { return }
    if node.store.appliedIndex < min(proposedThrough, node.core.log.last.index) {
      scheduler.postponeRetries(at: node.now)
    }
    var cluster = node.addressClusterView
    cluster.isLeaderYielding = isYielding(node)
    cluster.firstLeader = firstLeader
    let operations = scheduler.decide(node.store.services.entries.values, cluster, at: node.now)
    guard !operations.isEmpty else { return }
    for operation in operations { node.propose(.service(operation)) }
    proposedThrough = LogIndex(node.core.log.last.index.number + UInt64(node.queue.proposals.count))
  }

  /// Handles a service address request on the leader. Call this only after a quorum has confirmed
  /// the leadership.
  mutating func respond(
    to query: ServiceAddressRequest, from origin: InFlightCall.Requester, _ node: inout ReplicaState
  ) -> ClientReply.Body {
    guard node.isEstablishedLeader else { return .failed(.notLeader(node.leaderHint)) }
    scheduler.becomeLeader(node.core.term, at: node.now)
    let table = node.store.services
    switch (query, origin) {
    case (.overview, _):
      let overview = scheduler.overview(table.entries.values, node.addressClusterView, at: node.now)
      return .services(.overview(balancers.complete(overview, at: node.now)))
    case (.forcePin, _), (.take, _):
      return .failed(.badRequest("a request for one host is never forwarded"))
    case (.report, .local): return .services(.allowed([]))
    case (.report(let report), _):
      let sender = if case .peer(let peer, _) = origin { peer } else { node.settings.id }
      let allowed = scheduler.handleReport(report, from: sender, table.entries.values, at: node.now)
      let rejected = scheduler.rejectedPins(in: report, from: sender, table.entries, at: node.now)
      return .services(
        rejected.isEmpty ? .allowed(allowed) : .pinsRejected(rejected, allowed: allowed))
    }
  }
}
