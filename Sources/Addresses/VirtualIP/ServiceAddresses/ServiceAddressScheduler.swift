package import ClientProtocol
package import Determinism
internal import NetworkTypes
package import RaftTypes

/// Runs on the leader and assigns service addresses (floating IPs) to nodes, based on the nodes'
/// periodic health reports. An address is never reassigned while its previous holder may still
/// serve it.
package struct ServiceAddressScheduler: Hashable, Sendable {
  private struct CandidateHealthRecord: Hashable, Sendable {
    var report: AddressCandidateReport
    var at: Instant
    var healthySince = SortedMap<IPAddress, Instant>()
  }

  /// The latest proposal for an address, and the deadline for its outcome.
  private struct PendingAssignment: Hashable, Sendable {
    let assignment: UInt64?
    let isRevoked: Bool
    /// The proposed holder.
    let next: NodeID?
    var until: Instant
  }

  private var reports = SortedMap<UInt64, CandidateHealthRecord>()
  private var subleases = AddressLeaseExpiryTracker()
  private var proposals = SortedMap<IPAddress, PendingAssignment>()
  /// When each unassigned address began waiting for the candidates' first health results.
  private var unassignedSince = SortedMap<IPAddress, Instant>()
  private var electedAt = Instant(nanoseconds: 0)
  private var term = Term.zero
  /// Whether an input that affects placement has changed since the last `decide`.
  private var hasChanges = true
  package private(set) var nextDeadline = Instant.distantFuture
  private let times: ServiceAddressTiming

  package init(_ times: ServiceAddressTiming) { self.times = times }

  /// Resets the scheduler when this node becomes leader of a new term. Repeated calls for the same
  /// term have no effect.
  package mutating func becomeLeader(_ term: Term, at now: Instant) {
    guard term > self.term else { return }
    self.term = term
    electedAt = now
    subleases.begin(at: now)
    reports = SortedMap()
    proposals = SortedMap()
    unassignedSince = SortedMap()
    hasChanges = true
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
    reports[node.number] = nil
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
    var received = CandidateHealthRecord(report: report, at: now)
    let before = reports[node.number]
    for (address, health) in report.health where health.state == .healthy {
      received.healthySince[address] = before?.healthySince[address] ?? now
    }
    reports[node.number] = received
    if before?.report != report { hasChanges = true }
    var allowed: [UInt64] = []
    for entry in entries {
      guard let assignment = entry.hold, assignment.node == node, assignment.life == report.life,
        !assignment.isRecalled
      else { continue }
      if subleases.renew(assignment, at: now) { allowed.append(assignment.number) }
    }
    return allowed
  }

  /// Whether `decide` could return a new result even if the address table is unchanged.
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
    _ entries: [ServiceAddressEntry], drained: [NodeID], leader: NodeID, at now: Instant
  ) -> [ServiceAddressOperation] {
    nextDeadline = .distantFuture
    hasChanges = false
    guard !entries.isEmpty else { return [] }
    let candidates = candidates(drained, leader: leader, at: now)
    var placement = AddressPlacementPlanner(
      entries, candidates, holders: holders(entries, at: now), at: now)
    let decisions = placement.decisions()
    // Re-evaluate when a node's report times out.
    for received in reports.values {
      scheduleWakeup(at: received.at + times.reportTimeout, after: now)
    }
    for last in proposals.values { scheduleWakeup(at: last.until, after: now) }
    return entries.compactMap { entry in
      guard let decision = decisions[entry.service.address] else { return nil }
      return makeOperation(decision, entry, at: now)
    }
  }

  private mutating func makeOperation(
    _ decision: AddressPlacementPlanner.Decision, _ entry: ServiceAddressEntry, at now: Instant
  ) -> ServiceAddressOperation? {
    let address = entry.service.address
    var next: ServiceAddressOperation.Assignment?
    switch decision {
    case .stay:
      // The address should stay on its current node. If the lease of the current assignment can no
      // longer be renewed, the same node needs a new assignment. This happens when a proposal to
      // revoke the assignment was lost, or when an earlier leader revoked it for a reason that no
      // longer applies.
      guard let assignment = entry.hold,
        assignment.isRecalled || subleases.isClosed(assignment.number),
        let report = reports[assignment.node.number]?.report
      else { return nil }
      next = ServiceAddressOperation.Assignment(
        node: assignment.node, life: report.life, linger: report.linger, reason: .policy)
    case .assign(let node, let reason):
      guard let report = reports[node.number]?.report else { return nil }
      next = ServiceAddressOperation.Assignment(
        node: node, life: report.life, linger: report.linger, reason: reason)
    case .unassign: if entry.hold == nil { return nil }
    }
    // Wait for reports after an election, or the first node to report would get every address.
    guard now >= electedAt + times.initialReportWait else {
      scheduleWakeup(at: electedAt + times.initialReportWait, after: now)
      return nil
    }
    if let last = proposals[address], last.assignment == entry.hold?.number,
      last.isRevoked == entry.hold?.isRecalled ?? false, now < last.until
    {
      return nil
    }
    guard let assignment = entry.hold else {
      guard hasEnoughReports(entry, at: now) else { return nil }
      return propose(.pass(address, over: nil, next: next), entry, at: now)
    }
    let end = subleases.end(
      of: assignment, stopTimeout: entry.service.options.unit?.stopTimeout ?? .zero)
    if now >= end {
      subleases.close(assignment.number)
      return propose(.pass(address, over: assignment.number, next: next), entry, at: now)
    }
    scheduleWakeup(at: end, after: now)
    // Do not revoke the assignment of an unreachable holder: the holder would not see the
    // revocation, and can keep the address if it reconnects before its lease expires.
    guard isHolderAlive(assignment, at: now) else { return nil }
    // Stop renewing, so that the holder loses the address even if it sees the revocation late.
    subleases.close(assignment.number)
    guard !assignment.isRecalled else { return nil }
    return propose(.recall(address, assignment.number), entry, at: now)
  }

  /// Whether all candidates for an unassigned address have reported their health or timed out.
  private mutating func hasEnoughReports(_ entry: ServiceAddressEntry, at now: Instant) -> Bool {
    let service = entry.service
    // Also wait for nodes in the address's `nodes` list that have not reported recently. Such a
    // node may well be alive, because nodes send no reports until the first service address is
    // defined.
    let isReportMissing = service.nodes.contains { node in
      guard let last = reports[node.number] else { return true }
      return now >= last.at + times.reportTimeout
    }
    let isHealthPending = reports.contains { number, received in
      now < received.at + times.reportTimeout && received.report.health[service.address] == nil
        && (service.nodes.isEmpty || service.nodes.contains(NodeID(number)))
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
      assignment: entry.hold?.number, isRevoked: entry.hold?.isRecalled ?? false, next: next,
      until: until)
    scheduleWakeup(at: until, after: now)
    return operation
  }

  private mutating func scheduleWakeup(at time: Instant, after now: Instant) {
    if time > now { nextDeadline = min(nextDeadline, time) }
  }

  private func candidates(
    _ drained: [NodeID], leader: NodeID, at now: Instant
  ) -> [PlacementCandidate] {
    reports.compactMap { number, received in
      guard now < received.at + times.reportTimeout else { return nil }
      var candidate = PlacementCandidate(NodeID(number))
      candidate.isLeader = candidate.node == leader
      candidate.isDrained = drained.contains(candidate.node)
      candidate.health = received.report.health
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
      if let last = proposals[entry.service.address], let next = last.next,
        last.assignment == entry.hold?.number, now < last.until
      {
        holders[entry.service.address] = next
      } else if let assignment = entry.hold, isHolderAlive(assignment, at: now) {
        holders[entry.service.address] = assignment.node
      }
    }
    return holders
  }

  private func isHolderAlive(_ assignment: AddressAssignment, at now: Instant) -> Bool {
    guard let received = reports[assignment.node.number], received.report.life == assignment.life
    else { return false }
    return now < received.at + times.reportTimeout && !subleases.isReleased(assignment.number)
  }

  /// One message for each address that is down, with the cause.
  package func outages(_ entries: [ServiceAddressEntry]) -> [String] {
    entries.filter { !$0.isLeaving }.compactMap { entry in
      let name = "\(entry.service.name) at \(entry.service.address)"
      guard let holder = entry.hold?.node else { return "\(name) has no holder" }
      guard let health = reports[holder.number]?.report.health[entry.service.address],
        health.state != .healthy
      else { return nil }
      return "\(name) is down on its holder, node \(holder.number) (\(health.remark.prefix(100)))"
    }
  }

  /// Returns a warning for each address that cannot fail over because all of its standby nodes are
  /// unavailable.
  package func withoutStandby(_ entries: [ServiceAddressEntry]) -> [String] {
    entries.compactMap { entry in
      let service = entry.service
      guard let holder = entry.hold?.node, !entry.isLeaving else { return nil }
      let others = reports.compactMap { number, received in
        let node = NodeID(number)
        let isStandby = node != holder && (service.nodes.isEmpty || service.nodes.contains(node))
        return isStandby ? received.report.health[service.address]?.state : nil
      }
      // A standby that fails a configured health check still counts as available, because some
      // checks pass on only one node by design, such as "is this the primary database?".
      let allUnavailable = others.allSatisfy {
        $0 == .unable || $0 == .failing && service.check == nil
      }
      return allUnavailable && !others.isEmpty
        ? "\(service.name) at \(service.address) has no standby" : nil
    }
  }

  /// Returns the status of all service addresses and of the nodes that can hold them, for
  /// operators.
  /// - Parameter quorum: how many more voters can fail without the cluster losing its quorum.
  package func overview(
    _ entries: [ServiceAddressEntry], drained: [NodeID], leader: NodeID, quorum: UInt64,
    at now: Instant
  ) -> ServiceAddressOverview {
    let present = candidates(drained, leader: leader, at: now)
    let placement = AddressPlacementPlanner(
      entries, present, holders: holders(entries, at: now), at: now)
    let nodes = reports.keys.map { NodeID($0) } + drained.filter { reports[$0.number] == nil }
    return ServiceAddressOverview(
      lines: entries.map {
        .init(entry: $0, mayFail: min(quorum, placement.failureTolerance($0.service)))
      },
      candidates: nodes.sorted().map { node in
        .init(
          node: node, isDrained: drained.contains(node),
          heardMillisecondsAgo: reports[node.number].map { now.since($0.at).milliseconds },
          health: reports[node.number]?.report.health ?? SortedMap())
      })
  }
}
