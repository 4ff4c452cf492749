package import ClientProtocol
package import Determinism
package import NetworkTypes
package import RaftTypes

/// Runs on the leader and assigns service addresses (floating IPs) to nodes, based on the nodes'
/// periodic health reports. An address is never reassigned while its previous holder may still
/// serve it.
package struct ServiceAddressScheduler: Hashable, Sendable {
  /// The latest proposal for an address, and the deadline for its outcome.
  private struct PendingAssignment: Hashable, Sendable {
    let assignment: UInt64?
    let isRevoked: Bool
    /// The proposed holder.
    let next: NodeID?
    var until: Instant
  }

  private var reports = SortedMap<NodeID, CandidateHealthRecord>()
  private var subleases = AddressLeaseExpiryTracker()
  private var proposals = SortedMap<IPAddress, PendingAssignment>()
  /// When each unassigned address began waiting for the candidates' first health results.
  private var unassignedSince = SortedMap<IPAddress, Instant>()
  /// For each pinned address, another member that reported a pin of its own.
  private var rivals = SortedMap<IPAddress, PinArbiter.Rival>()
  private var downtimes = AddressDowntimeTracker()
  private var evidence = PlacementEvidence()
  private var takeovers: UnitTakeoverTracker
  private var electedAt = Instant(nanoseconds: 0)
  private var term = Term.zero
  /// How many more planned moves the current `decide` may begin.
  private var moveBudget = 0
  /// Whether an input that affects placement has changed since the last `decide`.
  private var hasChanges = true
  package private(set) var nextDeadline = Instant.distantFuture
  private let times: ServiceAddressTiming

  package init(_ times: ServiceAddressTiming) {
    self.times = times
    takeovers = UnitTakeoverTracker(times)
  }

  /// Processes a changed address table. Call this on followers too, since a later leader must know
  /// that an address has gained a unit.
  package mutating func update(_ entries: [ServiceAddressEntry], index: LogIndex, at now: Instant) {
    hasChanges = true
    takeovers.update(entries, index: index, at: now)
    evidence.update(entries, index: index, at: now)
    subleases.retain(entries, through: index.number)
    let isAssigned = SortedMap(entries.map { ($0.service.address, $0.hold != nil) })
    proposals.removeAll { address, _ in isAssigned[address] == nil }
    rivals.removeAll { address, _ in isAssigned[address] != true }
    downtimes.retain { isAssigned[$0] != nil }
    unassignedSince.removeAll { address, _ in isAssigned[address] != false }
  }

  /// Resets the scheduler when this node becomes leader of a new term. Repeated calls for the same
  /// term have no effect.
  package mutating func becomeLeader(_ term: Term, at now: Instant) {
    guard term > self.term else { return }
    self.term = term
    electedAt = now
    subleases.begin(at: now)
    takeovers.begin(at: now)
    downtimes = AddressDowntimeTracker()
    reports = SortedMap()
    proposals = SortedMap()
    unassignedSince = SortedMap()
    hasChanges = true
    // A single voter can be re-elected without a call to `stepDown`. Its old deadline would stay
    // due until the term's first entry is applied, because `decide` does not run before then.
    nextDeadline = .distantFuture
  }

  package mutating func stepDown() { nextDeadline = .distantFuture }

  /// Records that `node` has released the address of assignment `number`. That node's vipguard
  /// sends this notice when its kvnode process exits.
  package mutating func released(_ number: UInt64, by node: NodeID) {
    subleases.release(number)
    markUnreachable(node)
  }

  /// Excludes a possibly dead node from placement until its next report.
  package mutating func markUnreachable(_ node: NodeID) {
    reports[node]?.staleAt = Instant(nanoseconds: 0)
    hasChanges = true
  }

  /// Handles a node's report. Call this only after leadership has been confirmed: a quorum must
  /// have acknowledged a heartbeat that was sent after the report arrived.
  /// - Returns: the IDs of the address assignments that the node may keep.
  package mutating func handleReport(
    _ report: AddressCandidateReport, from node: NodeID, _ entries: [ServiceAddressEntry],
    at now: Instant
  ) -> [UInt64] {
    for number in report.released { subleases.release(number) }
    var received = reports[node] ?? CandidateHealthRecord(report, at: now)
    if received.update(report, at: now, timeout: times.reportTimeout) { hasChanges = true }
    reports[node] = received
    takeovers.handleReport(report, from: node, at: now)
    var allowed: [UInt64] = []
    for entry in entries {
      if let hold = entry.hold, hold.pin != nil, hold.node != node,
        report.pins[entry.service.address]?.record != nil
      {
        rivals[entry.service.address] = .init(node: node, assignment: hold.number)
      }
      if entry.isOnSegment, let hold = entry.hold, hold.node != node,
        segments(at: now).isServing(entry)
      {
        allowed.append(hold.number)
      }
      guard let assignment = entry.hold, assignment.node == node, assignment.runID == report.runID,
        !assignment.isRevoked
      else { continue }
      let expiry = subleases.lastRenewal(of: assignment.number).map { $0 + times.sublease }
      guard subleases.renew(assignment, at: now) else { continue }
      allowed.append(assignment.number)
      let address = entry.service.address
      if let expiry, expiry < now, assignment.pin == nil {
        downtimes.recordLapse(of: assignment.number, address, at: expiry)
      }
      if report.health[address]?.state == .healthy { downtimes.servedAt[address] = now }
    }
    return allowed
  }

  /// Whether every other node is known to be stopping, or to take no addresses.
  package func hasNoSuccessors(_ cluster: AddressClusterView, at now: Instant) -> Bool {
    cluster.members.allSatisfy { node in
      guard node != cluster.leader else { return true }
      return reports[node].map { $0.report.isLeaving || !$0.report.servesAddresses }
        ?? (now >= electedAt + times.reportTimeout)
    }
  }

  /// Whether a live node has yet to get the first lease of an assignment.
  package func hasAssignmentAwaitingFirstLease(_ entries: [ServiceAddressEntry], at now: Instant)
    -> Bool
  {
    entries.compactMap(\.hold).contains {
      $0.pin == nil && !$0.isRevoked && subleases.lastRenewal(of: $0.number) == nil
        && isHolderAlive($0, at: now)
    }
  }

  /// The pins in a node's report that it must release. Call this after `handleReport`.
  package func rejectedPins(
    in report: AddressCandidateReport, from node: NodeID,
    _ entries: SortedMap<IPAddress, ServiceAddressEntry>, at now: Instant
  ) -> [IPAddress] {
    report.pins.compactMap { address, pin in
      guard let record = pin.record else { return nil }
      return entries[address].map { pins(at: now).accepts(record, on: node, $0) } == true
        ? nil : address
    }
  }

  private func pins(at now: Instant) -> PinArbiter {
    PinArbiter(reports: reports, subleases: subleases, now: now)
  }

  private func segments(at now: Instant) -> SegmentArbiter {
    SegmentArbiter(reports: reports, times: times, now: now)
  }

  /// Whether `decide` could return a new result.
  package func isDue(at now: Instant) -> Bool { hasChanges || now >= nextDeadline }

  /// Postpones retries of timed-out proposals while earlier proposals are still waiting in the log.
  /// In a slow cluster, retries would lengthen the backlog and crowd out other writes.
  package mutating func postponeRetries(at now: Instant) {
    for (address, last) in proposals
    where last.until <= now && now < last.until + times.proposalTimeout {
      proposals[address]?.until = now + times.proposalTimeout
    }
  }

  /// Returns the operations to propose now.
  package mutating func decide(
    _ entries: [ServiceAddressEntry], _ cluster: AddressClusterView, at now: Instant
  ) -> [ServiceAddressOperation] {
    nextDeadline = .distantFuture
    hasChanges = false
    guard !entries.isEmpty else { return [] }
    // A unit can take a minute to stop, and must not hold up the other addresses.
    let moving = entries.count { entry in
      entry.service.options.unit == nil && entry.hold.map { subleases.isClosed($0.number) } == true
    }
    moveBudget = Limits.concurrentMoves - moving
    var candidates = candidates(cluster, at: now)
    let awaitsReports = evidence.discardOutdated(in: &candidates, entries)
    if evidence.acceptPartialService(in: &candidates, entries, at: now) || awaitsReports {
      scheduleWakeup(at: now + times.interval, after: now)
    }
    var placement = AddressPlacementPlanner(
      entries, candidates, holders: holders(entries, at: now), at: now)
    let decisions = placement.decisions()
    // Re-evaluate when a node's report would time out. This is also the clock for failback.
    for received in reports.values { scheduleWakeup(at: received.staleAt, after: now) }
    for last in proposals.values { scheduleWakeup(at: last.until, after: now) }
    let leaseEnd = cluster.leaderlessSince.map { $0 + times.sublease }
    let resumed = downtimes.resumptions(
      entries, leaseEnd: leaseEnd.flatMap { $0 < electedAt ? $0 : nil },
      isPinned: pins(at: now).isPinnedOnAnyHost)
    return resumed
      + entries.compactMap { entry in
        if entry.roster != nil || entry.service.options.isQuorumOptional {
          let decision = decisions[entry.service.address]
          if let operation = makeSegmentOperation(decision, entry, cluster, at: now) {
            return mayPropose(for: entry, at: now) ? propose(operation, entry, at: now) : nil
          }
          if entry.isOnSegment { return confirmation(of: entry, at: now) }
        }
        if let step = pins(at: now).step(for: entry, after: rivals[entry.service.address]) {
          return makeOperation(step, entry, cluster, at: now)
        }
        guard let decision = decisions[entry.service.address] else { return nil }
        return makeOperation(decision, entry, cluster, at: now) ?? confirmation(of: entry, at: now)
      }
  }

  private mutating func makeSegmentOperation(
    _ decision: AddressPlacementPlanner.Decision?, _ entry: ServiceAddressEntry,
    _ cluster: AddressClusterView, at now: Instant
  ) -> ServiceAddressOperation? {
    let (address, segments) = (entry.service.address, segments(at: now))
    // Neither a first lease nor a confirmation changes a report in a way that makes `decide` due.
    if entry.roster?.retiring.isEmpty != true {
      scheduleWakeup(at: now + times.interval, after: now)
    }
    // The first holder is placed as usual, once no other host is found to use the address.
    let isPlaced = entry.hold.map { $0.pin == nil && subleases.lastRenewal(of: $0.number) != nil }
    guard entry.roster != nil || isPlaced == true else { return nil }
    if let change = segments.rosterChange(for: entry, cluster) { return .segment(address, change) }
    guard entry.isOnSegment else { return nil }
    guard now >= electedAt + times.initialReportWait else {
      scheduleWakeup(at: electedAt + times.initialReportWait, after: now)
      return nil
    }
    let holder = segments.holder(of: entry)
    if let change = segments.record(entry, holder) { return .segment(address, change) }
    if case .assign(let node, let reason) = decision,
      let change = segments.order(entry, from: holder, to: node, reason)
    {
      return .segment(address, change)
    }
    guard holder == nil, let hold = entry.hold, !segments.isMoving(entry, from: nil) else {
      return nil
    }
    // The planner skips an assignee that has lost the address, and a deaf one waits for an order.
    if reports[hold.node]?.state(for: address, at: now) == .unknown,
      reports[hold.node]?.report.views[address]?.isClaiming == false,
      let change = segments.order(entry, from: nil, to: hold.node, .policy)
    {
      return .segment(address, change)
    }
    scheduleWakeup(at: subleases.end(of: hold), after: now)
    guard now >= subleases.end(of: hold) else { return nil }
    subleases.close(hold.number)
    return .pass(address, over: hold.number, next: nil)
  }

  /// Whether no proposal for the address's current state awaits its outcome.
  private func mayPropose(for entry: ServiceAddressEntry, at now: Instant) -> Bool {
    guard let last = proposals[entry.service.address], now < last.until else { return true }
    return last.assignment != entry.hold?.number || last.isRevoked != entry.hold?.isRevoked ?? false
  }

  private mutating func makeOperation(
    _ step: PinArbiter.Step, _ entry: ServiceAddressEntry, _ cluster: AddressClusterView,
    at now: Instant
  ) -> ServiceAddressOperation? {
    let address = entry.service.address
    scheduleWakeup(at: now + times.interval, after: now)
    guard now >= proposals[address]?.until ?? now else { return nil }
    switch step {
    case .wait: return nil
    case .end(let assignment, let index):
      return propose(.pin(address, .end(assignment: assignment, index)), entry, at: now)
    case .adopt(var next, let isForced, let awaitsLease):
      if cluster.level >= .timeBasedFencingTokens {
        next.pinToken = reports[next.node]?.report.pins[address]?.record?.token
      }
      if awaitsLease, let hold = entry.hold {
        guard now >= subleases.end(of: hold, stopTimeout: entry.stopTimeout) else { return nil }
        // A holder without a pin starts the service anew, as after any other assignment.
        guard
          isForced
            || !awaitsPins(entry, cluster, at: now)
              && takeovers.waits(for: entry.service, reports, cluster, at: now).isEmpty
        else { return nil }
        subleases.close(hold.number)
      }
      return propose(
        .pin(address, .adopt(over: entry.hold?.number, next, isForced: isForced)), entry, at: now)
    }
  }

  /// Whether an assignment must wait for a host to release its pin, or to report a forced one.
  private mutating func awaitsPins(
    _ entry: ServiceAddressEntry, _ cluster: AddressClusterView, at now: Instant
  ) -> Bool {
    let isAfterOutage =
      now < electedAt + times.forcedPinWait
      && cluster.firstLeader.map { electedAt < $0.knownAt + times.forcedPinWait } == true
    let pins = pins(at: now)
    guard
      pins.isPinnedOnAnyHost(entry.service.address)
        || isAfterOutage && pins.mayHaveUnreportedPin(entry, cluster)
    else { return false }
    scheduleWakeup(at: now + times.interval, after: now)
    return true
  }

  /// Frees an address's retired settings once its holder reports that it no longer uses them.
  private mutating func confirmation(of entry: ServiceAddressEntry, at now: Instant)
    -> ServiceAddressOperation?
  {
    guard let assignment = entry.hold, let retired = assignment.retired else { return nil }
    let address = entry.service.address
    scheduleWakeup(at: now + times.interval, after: now)
    guard let report = reports[assignment.node]?.report, report.runID == assignment.runID,
      report.appliedIndex >= retired.index,
      report.health[address]?.isReconfiguring == false,
      now >= proposals[address]?.until ?? now
    else { return nil }
    return propose(.confirm(address, retired.index), entry, at: now)
  }

  private mutating func makeOperation(
    _ decision: AddressPlacementPlanner.Decision, _ entry: ServiceAddressEntry,
    _ cluster: AddressClusterView, at now: Instant
  ) -> ServiceAddressOperation? {
    var next: ServiceAddressOperation.Assignment?
    switch decision {
    case .stay:
      // The address should stay on its current node. If the lease of the current assignment can no
      // longer be renewed, the same node needs a new assignment. This happens when a proposal to
      // revoke the assignment was lost, or when an earlier leader revoked it for a reason that no
      // longer applies.
      guard let assignment = entry.hold,
        assignment.isRevoked || subleases.isClosed(assignment.number),
        let report = reports[assignment.node]?.report
      else { return nil }
      next = ServiceAddressOperation.Assignment(
        node: assignment.node, runID: report.runID, releaseDelay: report.releaseDelay,
        reason: .policy)
    case .assign(let node, let reason):
      guard let report = reports[node]?.report else { return nil }
      next = ServiceAddressOperation.Assignment(
        node: node, runID: report.runID, releaseDelay: report.releaseDelay, reason: reason)
    case .unassign: if entry.hold == nil { return nil }
    }
    // Wait for reports after an election, or the first node to report would get every address.
    let resumesMove =
      entry.hold?.isRevoked == true && cluster.members.allSatisfy { reports[$0] != nil }
    guard resumesMove || now >= electedAt + times.initialReportWait else {
      scheduleWakeup(at: electedAt + times.initialReportWait, after: now)
      return nil
    }
    guard mayPropose(for: entry, at: now), !awaitsPins(entry, cluster, at: now) else { return nil }
    return transfer(entry, to: next, cluster, at: now)
  }

  /// Returns the next step in giving the address to `next`, or to no node.
  private mutating func transfer(
    _ entry: ServiceAddressEntry, to next: ServiceAddressOperation.Assignment?,
    _ cluster: AddressClusterView, at now: Instant
  ) -> ServiceAddressOperation? {
    let address = entry.service.address
    let waits = next == nil ? [] : takeovers.waits(for: entry.service, reports, cluster, at: now)
    if !waits.isEmpty { scheduleWakeup(at: now + times.interval, after: now) }
    guard let assignment = entry.hold else {
      guard waits.isEmpty, hasEnoughReports(entry, at: now) else { return nil }
      return proposeReassignment(entry, to: next, cluster, at: now)
    }
    let end = subleases.end(of: assignment, stopTimeout: entry.stopTimeout)
    if now >= end {
      subleases.close(assignment.number)
      return waits.isEmpty ? proposeReassignment(entry, to: next, cluster, at: now) : nil
    }
    scheduleWakeup(at: end, after: now)
    // Do not revoke the assignment of an unreachable holder: the holder would not see the
    // revocation, and can keep the address if it reconnects before its lease expires.
    guard isHolderAlive(assignment, at: now) else { return nil }
    // Do not stop a working service while its successor could not start.
    guard waits.isEmpty || next?.reason == .unhealthy else { return nil }
    if !assignment.isRevoked, !hasEnded(assignment),
      reports[assignment.node]?.state(for: address, at: now) == .healthy
    {
      // Moves of units ignore `moveBudget`: in a reboot, systemd is already stopping them.
      let hasUnit = entry.service.options.unit != nil
      guard next == nil || !cluster.isLeaderYielding && (hasUnit || moveBudget > 0) else {
        scheduleWakeup(at: now + times.interval, after: now)
        return nil
      }
      if !hasUnit { moveBudget -= 1 }
      downtimes.servedAt[address] = now
    }
    // Stop renewing, so that the holder loses the address even if it sees the revocation late.
    subleases.close(assignment.number)
    guard !assignment.isRevoked else { return nil }
    return propose(.revoke(address, assignment.number), entry, at: now)
  }

  private mutating func proposeReassignment(
    _ entry: ServiceAddressEntry, to next: ServiceAddressOperation.Assignment?,
    _ cluster: AddressClusterView, at now: Instant
  ) -> ServiceAddressOperation {
    let address = entry.service.address
    let downtime = downtimes.downtime(
      of: entry, holderRunID: entry.hold.flatMap { reports[$0.node]?.report.runID },
      previousLeader: cluster.previousLeader, at: now)
    var next = next
    next?.downtime = downtime
    return propose(.pass(address, over: entry.hold?.number, next: next), entry, at: now)
  }

  /// Whether all candidates for an unassigned address have reported their health or timed out.
  private mutating func hasEnoughReports(_ entry: ServiceAddressEntry, at now: Instant) -> Bool {
    let service = entry.service
    // Also wait for nodes in the address's `nodes` list that have not reported recently. Such a
    // node may well be alive, because nodes send no reports until the first service address is
    // defined.
    let isReportMissing = service.nodes.contains { reports[$0]?.isFresh(at: now) != true }
    let isHealthPending = reports.contains { node, received in
      received.isFresh(at: now) && received.report.servesAddresses && service.allows(node)
        && received.state(for: service.address, at: now) == .unknown
    }
    let since = unassignedSince[service.address] ?? now
    guard isHealthPending || (isReportMissing && entry.past.isEmpty),
      now < since + times.reportTimeout
    else {
      unassignedSince[service.address] = nil
      return true
    }
    unassignedSince[service.address] = since
    scheduleWakeup(at: since + times.reportTimeout, after: now)
    return false
  }

  private mutating func propose(
    _ operation: ServiceAddressOperation, _ entry: ServiceAddressEntry, at now: Instant
  ) -> ServiceAddressOperation {
    let until = now + times.proposalTimeout
    let next: NodeID? =
      if case .pass(_, _, let assignment) = operation { assignment?.node } else { nil }
    proposals[entry.service.address] = PendingAssignment(
      assignment: entry.hold?.number, isRevoked: entry.hold?.isRevoked ?? false, next: next,
      until: until)
    scheduleWakeup(at: until, after: now)
    return operation
  }

  private mutating func scheduleWakeup(at time: Instant, after now: Instant) {
    if time > now { nextDeadline = min(nextDeadline, time) }
  }

  private func candidates(_ cluster: AddressClusterView, at now: Instant) -> [PlacementCandidate] {
    reports.compactMap { node, received in
      guard received.isFresh(at: now) else { return nil }
      var candidate = PlacementCandidate(node)
      candidate.isLeader = node == cluster.leader
      candidate.isDrained = cluster.drained.contains(node) || received.report.isLeaving
      candidate.isAvoided = cluster.avoided.contains(node)
      candidate.health = received.report.health
      candidate.appliedIndex = received.report.appliedIndex
      candidate.healthySince = received.healthySince
      return candidate
    }
  }

  /// Returns the node that holds each address, omitting holders that have stopped reporting,
  /// restarted or released the address. If a pending proposal assigns the address to a node, that
  /// node is used instead.
  private func holders(
    _ entries: [ServiceAddressEntry], at now: Instant
  ) -> SortedMap<IPAddress, NodeID> {
    var holders = SortedMap<IPAddress, NodeID>()
    for entry in entries {
      if let assignment = entry.hold, assignment.pin != nil {
        holders[entry.service.address] = assignment.node
      } else if entry.isOnSegment {
        let segments = segments(at: now)
        let holder = segments.holder(of: entry)
        holders[entry.service.address] =
          segments.isMoving(entry, from: holder) ? entry.hold?.node : holder?.node
      } else if let last = proposals[entry.service.address], let next = last.next,
        last.assignment == entry.hold?.number, now < last.until
      {
        holders[entry.service.address] = next
      } else if let assignment = entry.hold, isHolderAlive(assignment, at: now) {
        // Staying after a revocation takes a new assignment, which unknown health cannot justify.
        if assignment.isRevoked || hasEnded(assignment),
          reports[assignment.node]?.state(for: entry.service.address, at: now) == .unknown
        {
          continue
        }
        holders[entry.service.address] = assignment.node
      }
    }
    return holders
  }

  private func isHolderAlive(_ assignment: AddressAssignment, at now: Instant) -> Bool {
    guard let received = reports[assignment.node], received.report.runID == assignment.runID
    else { return false }
    return received.isFresh(at: now) && !subleases.isReleased(assignment.number)
  }

  private func hasEnded(_ assignment: AddressAssignment) -> Bool {
    subleases.isClosed(assignment.number) || subleases.isReleased(assignment.number)
      || reports[assignment.node].map { $0.report.runID != assignment.runID } == true
  }

  /// Returns the condition of all service addresses and the health of the nodes, for operators.
  package func overview(
    _ entries: [ServiceAddressEntry], _ cluster: AddressClusterView, at now: Instant
  ) -> ServiceAddressOverview {
    let nodes = cluster.members.compactMap { node -> ServiceAddressOverview.Candidate? in
      let (received, isDrained) = (reports[node], cluster.drained.contains(node))
      // A member that is up but never reports serves no addresses.
      let mayServe =
        received?.report.servesAddresses
        ?? entries.contains { $0.hold?.node == node || !cluster.responsive.contains(node) }
      guard mayServe || isDrained else { return nil }
      var health = received.map { evidence.currentHealth(in: $0.report, at: now) } ?? SortedMap()
      // A stopping node is no standby.
      for entry in entries where received?.report.isLeaving == true && entry.hold?.node != node {
        guard health[entry.service.address]?.state == .healthy else { continue }
        health[entry.service.address] = .init(.unknown, "the node is stopping")
      }
      // Every address gets a health, which is unknown where evidence is old or missing.
      var unknown = ServiceHealth.unreported
      if let received {
        let isFresh = received.isFresh(at: now)
        unknown.remark = isFresh ? "no result yet" : "the node has stopped reporting to the leader"
        if !isFresh { health = SortedMap() }
      }
      let all = entries.map { ($0.service.address, health[$0.service.address] ?? unknown) }
      return ServiceAddressOverview.Candidate(
        node: node, isDrained: isDrained,
        reportAgeMilliseconds: received.map { now.since($0.at).milliseconds },
        health: SortedMap(all)
      )
    }
    let evaluator = AddressConditionEvaluator(entries, nodes)
    let lines = entries.map { entry in
      var entry = entry
      let holder = entry.isOnSegment ? segments(at: now).holder(of: entry) : nil
      if let holder, holder.node != entry.hold?.node {
        entry.show(holder.node, token: holder.token)
      }
      let condition = evaluator.condition(
        of: entry, hasEnded: !entry.isOnSegment && entry.hold.map(hasEnded) ?? false,
        keepsQuorum: entry.isOnSegment || !cluster.essential.contains { $0 == entry.hold?.node },
        waits: takeovers.waits(for: entry.service, reports, cluster, at: now))
      let spare = entry.isOnSegment ? .max : cluster.spareVoters
      var line = ServiceAddressOverview.AddressStatus(
        entry: entry, mayFail: min(spare, UInt64(condition.standbys.count)))
      line.condition = condition
      line.pin = pins(at: now).state(of: entry)
      if entry.roster != nil { segments(at: now).complete(&line, holder) }
      return line
    }
    return ServiceAddressOverview(lines: lines, candidates: nodes)
  }
}
