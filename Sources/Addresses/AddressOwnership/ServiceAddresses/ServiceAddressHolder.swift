package import ClientProtocol
package import Determinism
package import NetworkTypes
package import RaftTypes

/// An action for the host, and the service address that it applies to.
package struct ServiceAddressAction: Hashable, Sendable {
  package let address: IPAddress
  package let action: AddressLeaseAction

  package init(address: IPAddress, action: AddressLeaseAction) {
    (self.address, self.action) = (address, action)
  }
}

/// An event for one service address (a floating IP) on this host. The `UInt64` values identify the
/// assignment of the address to this node.
package enum ServiceAddressEvent: Hashable, Sendable {
  case claimed(UInt64)
  /// The claim was rejected or the address was lost. No cleanup is needed.
  case refused(UInt64)
  /// This host no longer serves the address.
  case released(UInt64)
  /// vipguard exited.
  case guardGone
  /// This node's health for the address, or nil if not yet known.
  case health(ServiceHealth?)
  /// The host's pin has changed. A pin implies a hold, even one that this process did not claim.
  case hostPin(HostPin)
  /// Ends a `pin` or `forcePin` action, after the `hostPin` event that shows its effect.
  case pinFinished(failure: String?)
  /// The state of the election of the holder, or nil if this host takes no part in one.
  case election(SegmentView?)
  /// The host was a candidate for this entry when the previous process ended.
  indirect case recorded(ServiceAddressEntry)
}

/// Manages the service addresses (floating IPs) assigned to this node. The node sends periodic
/// reports to the leader, whose responses renew a lease (the "sublease") on each address. The
/// reports also list the addresses that the node has released.
///
/// Invariant: an address is held for at most one sublease duration, measured from the send time of
/// the last report that the leader acknowledged, unless it is pinned or needs no quorum.
package struct ServiceAddressHolder: Hashable, Sendable {
  private struct KnownAddress: Hashable, Sendable {
    var hasUnit: Bool
    /// An assignment from before the address had a unit. The leader made it without checking that
    /// the unit is stopped elsewhere, so this node gives it up.
    var outdated: UInt64?
    /// An assignment under which the host has lost the address or rejected the claim.
    var refused: UInt64?
  }

  private let node: NodeID
  private let runID: UInt64
  private let times: ServiceAddressTiming
  private var states = SortedMap<IPAddress, LocalAddressState>()
  /// The addresses in the replicated address table.
  private var known = SortedMap<IPAddress, KnownAddress>()
  /// The applied log index at the previous report. The next report carries this index, because the
  /// host's health reflects the address table only after that delay.
  private var reportedIndex = LogIndex.zero
  /// False if this node never holds addresses. It still reports that, so that the leader does not
  /// wait for it to confirm that a unit is stopped.
  private let servesAddresses: Bool
  private var isLeaving = false
  private var health = SortedMap<IPAddress, ServiceHealth>()
  private var paths = SortedMap<IPAddress, PathVerdict>()
  /// The IDs of the address assignments that this node has given up. Each is kept until the
  /// replicated address table shows that the assignment has ended.
  private var released: [UInt64] = []
  /// When the leader rejected a pin of this host.
  private var pinRejectedAt = SortedMap<IPAddress, Instant>()
  /// How long this host may keep serving an address after its lease has expired, if kvnode and
  /// vipguard crash or freeze.
  package var expiryMargin = TimeSpan.zero
  /// When this node sent the report that the leader has not answered yet, or nil if no report is in
  /// flight.
  private var reportSentAt: Instant?
  private var respondedAt: Instant?
  private var nextReportAt = Instant(nanoseconds: 0)
  /// An assignment that the leader has renewed, until this node is seen to have applied it.
  private var unappliedAssignment: UInt64?
  private var laggingSince = Instant.distantFuture
  /// When `reconcile` must run even without an event.
  private var reconcileAt = Instant(nanoseconds: 0)
  package private(set) var elections = LocalElections()

  package init(
    node: NodeID, runID: UInt64, _ times: ServiceAddressTiming, servesAddresses: Bool = true
  ) {
    self.servesAddresses = servesAddresses
    self.node = node
    self.runID = runID
    self.times = times
  }

  /// - Parameter hasLeader: whether this node knows the current leader. Without a leader, no report
  ///   can be sent.
  package func nextDeadline(hasLeader: Bool) -> Instant {
    guard !states.isEmpty else { return .distantFuture }
    return min(reconcileAt, hasLeader && reportSentAt == nil ? nextReportAt : .distantFuture)
  }

  package func health(of address: IPAddress) -> ServiceHealth? { health[address] }

  package var isIdle: Bool { states.isEmpty }
  package var held: [IPAddress] { states.keys.filter(isHeld) }

  private func isHeld(_ address: IPAddress) -> Bool {
    elections.views[address].map { $0.holder == node } ?? (states[address]?.isHolding == true)
  }

  /// Whether this node holds the address and is healthy for it.
  package func isServing(_ address: IPAddress) -> Bool {
    isLocallyHealthy(address)
      && paths[address]?.applied(to: ServiceHealth(.healthy)).state ?? .healthy == .healthy
  }

  /// Like `isServing`, whatever the probes show.
  package func isLocallyHealthy(_ address: IPAddress) -> Bool {
    isHeld(address) && health[address]?.state == .healthy
  }

  package mutating func setPaths(_ verdicts: SortedMap<IPAddress, PathVerdict>, at now: Instant) {
    paths = verdicts
    reportSoon(at: now)
  }

  /// The first address that has a warning on this host, and how many have one.
  package var warning: (address: IPAddress, text: String, count: Int)? {
    let all = health.compactMap { address, found in found.warning.map { (address, $0) } }
    return all.first.map { ($0.0, $0.1, all.count) }
  }

  // MARK: Address table

  /// Applies the address table: addresses assigned to this node will be claimed, the rest released.
  package mutating func update(_ entries: [ServiceAddressEntry], at now: Instant) {
    reconcileAt = now
    let numbers = entries.compactMap { $0.hold?.number }
    released.removeAll { !numbers.contains($0) }
    elections.update(entries)
    let before = known
    known = SortedMap()
    for entry in entries {
      let (address, hasUnit) = (entry.service.address, entry.service.options.unit != nil)
      var state = states[address] ?? LocalAddressState()
      var record = before[address] ?? KnownAddress(hasUnit: hasUnit)
      let assignment = entry.isLeaving ? nil : ownAssignment(entry.hold)
      state.setAssignment(to: assignment == record.outdated ? nil : assignment)
      if hasUnit, !record.hasUnit {
        record.outdated = assignment
        state.setAssignment(to: nil)
      }
      record.hasUnit = hasUnit
      state.pin.committed = entry.hold?.pin
      (states[address], known[address]) = (state, record)
    }
    for address in states.keys where known[address] == nil {
      _ = states.update(address) { $0.setAssignment(to: nil) }
      health[address] = nil
    }
    reportSoon(at: now)
  }

  private func ownAssignment(_ assignment: AddressAssignment?) -> UInt64? {
    guard let assignment, assignment.node == node, assignment.runID == runID, !assignment.isRevoked
    else { return nil }
    return assignment.number
  }

  // MARK: Reports to the leader

  package mutating func takeDueReport(applied: LogIndex, at now: Instant)
    -> AddressCandidateReport?
  {
    guard reportSentAt == nil, now >= nextReportAt, !states.isEmpty else { return nil }
    reportSentAt = now
    nextReportAt = now + times.interval
    var report = AddressCandidateReport(runID: runID, releaseDelay: times.sublease + expiryMargin)
    report.released = released
    report.servesAddresses = servesAddresses
    report.isLeaving = isLeaving
    report.appliedIndex = reportedIndex
    reportedIndex = applied
    report.pins = SortedMap(states.map { ($0, $1.pin.reported) })
    // vipguard learns of a failed check later. The leader would take that for a failed probe.
    report.views = elections.views
    report.views.updateAll { if $1.holder == node, !isLocallyHealthy($0) { $1.isHealthy = false } }
    if applied.number >= unappliedAssignment ?? 0 { unappliedAssignment = nil }
    let isLagging = unappliedAssignment != nil && now >= laggingSince + Limits.assignmentLag
    for (address, found) in health {
      var current = reportedHealth(found, of: address)
      if let verdict = paths[address] { current = verdict.applied(to: current) }
      current.warning = nil
      // A node that lags behind the log cannot tell which address it was assigned, so it reports
      // every address that it does not hold as failing.
      if isLagging, current.state == .healthy, !isHeld(address) {
        (current.state, current.remark) = (.failing, "the node has not caught up with the log")
      }
      report.health[address] = current
    }
    return report
  }

  /// Requests that the leader move this node's addresses, because the node is stopping.
  package mutating func beginHandover(at now: Instant) -> AddressHandover {
    isLeaving = true
    reportSoon(at: now)
    return AddressHandover(node: node, runID: runID, times, respondedAt: respondedAt ?? now)
  }

  /// Combines the host's health with the progress of this node's claim.
  private func reportedHealth(_ found: ServiceHealth, of address: IPAddress) -> ServiceHealth {
    guard let state = states[address], let assignment = state.number else { return found }
    var health = found
    if found.remark.isEmpty, state.pin.committed != nil, let failure = state.pin.failure {
      health.remark = "cannot pin: \(failure)".clipped(to: Limits.remarkBytes)
    }
    if found.state == .unknown, known[address]?.refused == assignment {
      // The address is known to be down here, so a healthy node is better.
      health.state = .failing
    } else if found.state == .healthy, !isHeld(address) {
      (health.state, health.remark) = (.unknown, "acquiring the address")
    }
    return health
  }

  /// Schedules this node's next report to the leader for now. Called when the local state or the
  /// leader changes.
  package mutating func reportSoon(at now: Instant) { nextReportAt = min(nextReportAt, now) }

  /// Handles the leader's response to this node's report.
  /// - Parameter allowed: the IDs of the address assignments whose leases the leader renewed, or
  ///   nil if the report failed.
  package mutating func handleResponse(_ allowed: [UInt64]?, at now: Instant) {
    guard let reportSentAt else { return }
    self.reportSentAt = nil
    guard let allowed else {
      nextReportAt = now + times.interval / 4
      return
    }
    respondedAt = now
    guard let newest = allowed.max() else { return }
    if unappliedAssignment == nil { (unappliedAssignment, laggingSince) = (newest, now) }
    reconcileAt = now
    let until = reportSentAt + times.sublease
    let renewed = SortedMap(allowed.sorted().map { ($0, true) })
    elections.vouch(for: renewed, at: reportSentAt)
    states.updateAll { _, state in
      if let number = state.number, renewed[number] != nil {
        state.extendLease(number, until: until)
      }
    }
  }

  // MARK: Pins

  /// The addresses that this host keeps, or may keep, without a lease.
  package var pinned: [IPAddress] { states.filter { $1.pin.mayExist }.map(\.0) }

  package func pin(of address: IPAddress) -> HostPin { states[address]?.pin.reported ?? .unknown }

  package func pinFailure(of address: IPAddress) -> String? { states[address]?.pin.failure }

  /// - Returns: the action for the host, or nil if it is too early.
  package mutating func forcePin(_ address: IPAddress, number: UInt64, token: UInt64?)
    -> ServiceAddressAction?
  {
    let action = states.update(address) { $0.forcePin(number, token: token) } ?? nil
    return action.map { ServiceAddressAction(address: address, action: $0) }
  }

  /// Releases a pinned address.
  /// - Returns: false if the host has no known pin, or is already releasing it.
  package mutating func discardPin(of address: IPAddress, at now: Instant) -> Bool {
    reconcileAt = now
    return states.update(address) { $0.pin.discard() } == true
  }

  package mutating func handleRejectedPins(_ addresses: [IPAddress], at now: Instant) {
    pinRejectedAt.removeAll { now >= $1 + Limits.rejectedPinWarning }
    for address in addresses where discardPin(of: address, at: now) { pinRejectedAt[address] = now }
  }

  /// The addresses whose pins on this host the leader has recently rejected.
  package func rejectedPins(at now: Instant) -> [IPAddress] {
    pinRejectedAt.filter { now < $1 + Limits.rejectedPinWarning }.map(\.0)
  }

  // MARK: Host events

  package mutating func handle(_ event: ServiceAddressEvent, to address: IPAddress, at now: Instant)
  {
    switch event {
    case .claimed(let assignment):
      _ = states.update(address) { $0.claimed(assignment) }
      known[address]?.refused = nil
      reportSoon(at: now)
    case .refused(let assignment):
      _ = states.update(address) { $0.refused(assignment, at: now) }
      known[address]?.refused = assignment
    case .released(let assignment): _ = states.update(address) { $0.released(assignment) }
    case .guardGone: _ = states.update(address) { $0.guardGone(expiryMargin: expiryMargin) }
    case .hostPin(let pin):
      if pin.record != nil, states[address] == nil { states[address] = LocalAddressState() }
      _ = states.update(address) { $0.observe(pin) }
      reportSoon(at: now)
    case .pinFinished(let failure):
      _ = states.update(address) { $0.pinFinished(failure: failure, at: now) }
      reportSoon(at: now)
    case .election(let view):
      elections.observe(view, of: address)
      reportSoon(at: now)
    case .recorded: break
    case .health(let found): return setHealth(found, of: address, at: now)
    }
    reconcileAt = now
  }

  private mutating func setHealth(_ found: ServiceHealth?, of address: IPAddress, at now: Instant) {
    guard known[address] != nil else { return }
    let old = health[address]
    // A new remark can wait for the next periodic report.
    if old?.state != found?.state || old?.blocksTakeover != found?.blocksTakeover {
      reportSoon(at: now)
    }
    health[address] = found
    _ = health.update(address) { $0.remark = $0.remark.clipped(to: Limits.remarkBytes) }
  }

  /// Returns the actions that the host must perform now.
  package mutating func reconcile(at now: Instant) -> [ServiceAddressAction] {
    guard now >= reconcileAt else { return [] }
    var elections = self.elections
    var actions = elections.takeActions(isHeld: isHeld)
    self.elections = elections
    for address in states.keys {
      let action = states.update(address) { $0.reconcile(at: now, leaseDuration: times.sublease) }
      if let action = action ?? nil {
        actions.append(ServiceAddressAction(address: address, action: action))
      }
      let ended = states.update(address) { $0.takeEnded() } ?? []
      guard !ended.isEmpty else { continue }
      released += ended
      reportSoon(at: now)
    }
    if states.count > known.count { states.removeAll { $1.isIdle && known[$0] == nil } }
    reconcileAt = states.values.reduce(.distantFuture) { min($0, $1.nextDeadline(after: now)) }
    return actions
  }
}
