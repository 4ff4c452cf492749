internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

/// The leader's rules for pins (decision 76). It compares the pins in the address table with those
/// that the hosts report.
struct PinArbiter {
  enum Step: Hashable {
    case wait
    /// The holder has confirmed that its host has no pin.
    case end(assignment: UInt64, LogIndex)
    /// The node needs a new, pinned assignment. Unless its own pin replaces the current assignment,
    /// that assignment's lease must end first.
    case adopt(ServiceAddressOperation.Assignment, isForced: Bool, awaitsLease: Bool)
  }

  /// A member that had a pin of its own during another node's pinned assignment.
  struct Rival: Hashable, Sendable {
    let node: NodeID
    let assignment: UInt64
  }

  let reports: SortedMap<NodeID, CandidateHealthRecord>
  let subleases: AddressLeaseExpiryTracker
  let now: Instant

  /// Nil if the address is subject to ordinary placement.
  func step(for entry: ServiceAddressEntry, after rival: Rival? = nil) -> Step? {
    let (address, hold) = (entry.service.address, entry.hold)
    for (node, received) in reports where hold?.pin == nil || hold?.node != node {
      guard let record = pin(of: address, on: node).record, accepts(record, on: node, entry) else {
        continue
      }
      return .adopt(
        assignment(to: node, received.report), isForced: true, awaitsLease: hold?.node != node)
    }
    guard let hold, let committed = hold.pin else { return nil }
    let found = pin(of: address, on: hold.node)
    guard let received = reports[hold.node], found.record != nil || !committed.isRestored
    else { return .wait }
    let report = received.report
    guard found != .unknown else {
      // The holder's conflict probe may have found the rival's pin, which is now gone. A new
      // assignment makes the holder probe again.
      guard let rival, rival.assignment == hold.number, pin(of: address, on: rival.node) == .absent,
        received.state(for: address, at: now) == .unable
      else { return .wait }
      return .adopt(
        assignment(to: hold.node, report), isForced: false, awaitsLease: !isRenewed(hold))
    }
    // Trust "no pin" only from a holder that has applied the pin's latest change and its
    // assignment. Before that, it may be about to pin or, after a restart, not have probed for its
    // previous host.
    let isCurrent = report.appliedIndex >= max(committed.index, LogIndex(hold.number))
    guard found != .absent || isCurrent else { return .wait }
    guard isRenewed(hold), !subleases.isClosed(hold.number) else {
      return .adopt(
        assignment(to: hold.node, report), isForced: false, awaitsLease: found == .absent)
    }
    guard found == .absent, committed.isEnding || committed.isForced else { return .wait }
    return .end(assignment: hold.number, committed.index)
  }

  /// Whether the node may keep its host's pin.
  func accepts(_ record: HostPin.Record, on node: NodeID, _ entry: ServiceAddressEntry) -> Bool {
    if entry.hold?.node == node, entry.hold?.pin != nil { return true }
    guard record.isForced, !entry.isLeaving, entry.roster == nil else { return false }
    guard let hold = entry.hold, hold.node != node else { return true }
    guard !isRenewed(hold) else { return false }
    guard let committed = hold.pin else { return true }
    switch pin(of: entry.service.address, on: hold.node) {
    case .present: return false
    case .absent: return true
    // The operator forced the pin on confirming that the holder's host was off. That overrides only
    // a pin that was committed earlier.
    case .unknown: return max(hold.number, committed.index.number) <= record.number
    }
  }

  /// Whether some host reports a pin of the address.
  func isPinnedOnAnyHost(_ address: IPAddress) -> Bool {
    reports.keys.contains { pin(of: address, on: $0).record != nil }
  }

  /// Whether a member could have forced a pin that it has not reported yet.
  func mayHaveUnreportedPin(_ entry: ServiceAddressEntry, _ cluster: AddressClusterView) -> Bool {
    // No pin was forced if the holder is alive or has released the address. If the assignment is
    // newer than the outage, its leader has already waited for reports of pins.
    if let hold = entry.hold,
      isRenewed(hold) || subleases.isReleased(hold.number)
        || hold.number > cluster.firstLeader?.precedingIndex.number ?? 0
    {
      return false
    }
    return cluster.members.contains { node in
      // A failed leader had a quorum a moment ago, and waiting for it would slow a failover.
      let hasJustLed = node == cluster.previousLeader?.node && !cluster.responsive.contains(node)
      return entry.service.allows(node) && reports[node]?.report.servesAddresses != false
        && !hasJustLed && reports[node]?.report.pins[entry.service.address] ?? .unknown != .absent
    }
  }

  func state(of entry: ServiceAddressEntry) -> AddressPinState? {
    guard let hold = entry.hold, let committed = hold.pin else { return nil }
    guard !committed.isEnding else { return .unpinning }
    let isConfirmed =
      pin(of: entry.service.address, on: hold.node) == .present(.init(number: hold.number))
      && reports[hold.node]?.report.appliedIndex ?? .zero >= committed.index
    return isConfirmed ? .pinned : .unconfirmed
  }

  private func pin(of address: IPAddress, on node: NodeID) -> HostPin {
    guard let received = reports[node], received.isFresh(at: now) else { return .unknown }
    return received.report.pins[address] ?? .unknown
  }

  private func isRenewed(_ hold: AddressAssignment) -> Bool {
    guard let received = reports[hold.node], received.isFresh(at: now) else { return false }
    return received.report.runID == hold.runID && !subleases.isReleased(hold.number)
  }

  private func assignment(to node: NodeID, _ report: AddressCandidateReport)
    -> ServiceAddressOperation.Assignment
  {
    .init(node: node, runID: report.runID, releaseDelay: report.releaseDelay, reason: .requested)
  }
}
