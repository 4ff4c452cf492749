internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

/// The leader's rules for addresses that need no quorum (decision 102). Their hosts elect the
/// holder. The leader keeps the roster, records the outcome, and orders planned moves.
struct SegmentArbiter {
  struct Holder {
    let node: NodeID
    let token: UInt64
    let isHealthy: Bool
    /// False if only other hosts hear the holder, on the segment.
    let isReporting: Bool
  }

  let reports: SortedMap<NodeID, CandidateHealthRecord>
  let times: ServiceAddressTiming
  let now: Instant

  /// The host that has the address, as far as the reports show.
  func holder(of entry: ServiceAddressEntry) -> Holder? {
    let address = entry.service.address
    let views = reports.keys.compactMap { node in view(of: address, on: node).map { (node, $0) } }
    func rank(_ node: NodeID, _ view: SegmentView) -> (Int, Int, UInt64) {
      (isRecent(node) ? 1 : 0, node == entry.hold?.node ? 1 : 0, view.token)
    }
    if let (node, view) = views.filter({ $1.holder == $0 })
      .max(by: { rank($0.0, $0.1) < rank($1.0, $1.1) })
    {
      return Holder(node: node, token: view.token, isHealthy: view.isHealthy, isReporting: true)
    }
    // The assignee may not have entered the mode, and hold the address under its lease.
    if let hold = entry.hold, view(of: address, on: hold.node) == nil, isServing(entry) {
      return Holder(node: hold.node, token: hold.fencingToken, isHealthy: true, isReporting: true)
    }
    for (_, view) in views.sorted(by: { $0.1.token > $1.1.token }) {
      guard let node = view.holder, self.view(of: address, on: node) == nil,
        entry.roster?.nodes.contains(node) == true
      else { continue }
      return Holder(node: node, token: view.token, isHealthy: view.isHealthy, isReporting: false)
    }
    return nil
  }

  /// Whether the leader can vouch that the assignee serves the address.
  func isServing(_ entry: ServiceAddressEntry) -> Bool {
    guard let hold = entry.hold, let received = reports[hold.node] else { return false }
    return isRecent(hold.node) && received.report.runID == hold.runID
      && received.state(for: entry.service.address, at: now) == .healthy
      && received.report.views[entry.service.address].map { $0.holder == hold.node } != false
  }

  /// Whether the hosts have yet to carry out an order that they still can.
  func isMoving(_ entry: ServiceAddressEntry, from holder: Holder?) -> Bool {
    guard let target = entry.orderedHolder, target != holder?.node,
      let view = view(of: entry.service.address, on: target), let token = entry.hold?.fencingToken,
      token > holder?.token ?? 0, token > view.token || view.isClaiming
    else { return false }
    let state = reports[target]?.state(for: entry.service.address, at: now)
    return entry.roster?.hosts.contains(target) == true && state != .failing && state != .unable
  }

  /// Lists the nodes that may hold the address, and drops those that have left the mode.
  func rosterChange(for entry: ServiceAddressEntry, _ cluster: AddressClusterView) -> SegmentChange?
  {
    let (roster, service) = (entry.roster ?? SegmentRoster(), entry.service)
    let isWanted = service.options.isQuorumOptional && !entry.isLeaving
    let hosts = cluster.members.filter { node in
      isWanted && service.allows(node) && !cluster.drained.contains(node)
        && (reports[node]?.report.servesAddresses == true || roster.hosts.contains(node))
    }
    let retiring = roster.nodes.filter { node in
      guard !hosts.contains(node) else { return false }
      guard roster.retiring.contains(node), let report = reports[node]?.report else { return true }
      return report.appliedIndex < roster.index || report.pins[service.address] != .absent
    }
    guard hosts != roster.hosts || retiring != roster.retiring else { return nil }
    return .roster(over: roster.index, hosts: hosts, retiring: retiring)
  }

  /// Brings the table up to date with what the hosts have done.
  func record(_ entry: ServiceAddressEntry, _ holder: Holder?) -> SegmentChange? {
    for node in reports.keys {
      guard let overlap = view(of: entry.service.address, on: node)?.overlap,
        overlap.upperBound > entry.roster?.lastOverlap ?? .max
      else { continue }
      return .overlap(node, overlap)
    }
    guard let holder, !isMoving(entry, from: holder) else { return nil }
    var next = assignment(to: holder.node, .segment)
    if let hold = entry.hold, hold.node == holder.node {
      let isCurrent = hold.fencingToken == holder.token && hold.runID == next.runID
      guard holder.isReporting, !isCurrent || hold.isRevoked else { return nil }
    }
    next.pinToken = holder.token
    return .place(over: entry.hold?.number, next)
  }

  /// Turns the planner's choice into an order, unless the hosts decide such a case themselves.
  func order(
    _ entry: ServiceAddressEntry, from holder: Holder?, to node: NodeID, _ reason: AssignmentReason
  ) -> SegmentChange? {
    guard node != holder?.node, entry.roster?.hosts.contains(node) == true,
      !isMoving(entry, from: holder), let view = view(of: entry.service.address, on: node)
    else { return nil }
    let isPlanned = holder.map {
      node == entry.requestedHolder || entry.roster?.hosts.contains($0.node) == false
        || $0.isReporting && (reason != .unhealthy || $0.isHealthy)
    }
    guard isPlanned == true || view.isDeaf && holder?.isReporting != false else { return nil }
    return .place(over: entry.hold?.number, assignment(to: node, reason))
  }

  /// Adds what only the hosts' views show to the condition of an address that has a roster.
  func complete(_ line: inout ServiceAddressOverview.AddressStatus, _ holder: Holder?) {
    let (address, roster) = (line.entry.service.address, line.entry.roster ?? SegmentRoster())
    let claimants = reports.keys.filter { isRecent($0) && view(of: address, on: $0)?.holder == $0 }
    if let holder, !holder.isReporting {
      line.isWithoutQuorum = true
      line.condition.state = holder.isHealthy ? .serving : .unknown
      line.condition.problem = "is held by node \(holder.node.number) \(StatusPhrase.withoutQuorum)"
    } else if claimants.count > 1 {
      let names = claimants.map { "\($0.number)" }.joined(separator: " and ")
      line.condition.state = .unknown
      line.condition.problem = "is held by nodes \(names), which do not hear each other"
    } else if line.condition.state == .serving || line.entry.isLeaving,
      let node = roster.retiring.first(where: { reports[$0]?.isFresh(at: now) != true })
    {
      line.condition.problem =
        "waits for node \(node.number) to confirm that it no longer takes the address without a "
        + "quorum; once that host is switched off for good, run kvctl address unpin \(address) "
        + "--host-is-off \(node.number)"
    }
  }

  private func assignment(to node: NodeID, _ reason: AssignmentReason)
    -> ServiceAddressOperation.Assignment
  {
    let report = reports[node]?.report
    return .init(
      node: node, runID: report?.runID ?? 0, releaseDelay: report?.releaseDelay ?? times.sublease,
      reason: reason)
  }

  private func view(of address: IPAddress, on node: NodeID) -> SegmentView? {
    reports[node].flatMap { $0.isFresh(at: now) ? $0.report.views[address] : nil }
  }

  private func isRecent(_ node: NodeID) -> Bool {
    reports[node].map { now < $0.at + times.vouchingAge } == true
  }
}
