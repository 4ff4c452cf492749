internal import ClientProtocol
internal import Determinism
internal import NetworkTypes
internal import RaftTypes

/// Determines whether an address's unit may be running outside a lease, in which case no node may
/// be assigned the address.
///
/// Lease expiry covers only units that Quoin started. Before the first takeover, a unit may run
/// anywhere, so each node that may run it has to confirm that it does not.
struct UnitTakeoverTracker: Hashable, Sendable {
  /// A node that an assignment waits for.
  struct Wait: Hashable, Sendable {
    let node: NodeID
    let reason: String

    static func confirmation(from node: NodeID, of unit: String, _ cause: String) -> Wait {
      Wait(
        node: node,
        reason: "waiting for node \(node.number) to confirm that \(unit) is stopped (\(cause))")
    }
  }

  /// Records when this node first saw the unit, and the assignment that predates the unit.
  private struct FirstTakeover: Hashable, Sendable {
    let index: LogIndex
    let at: Instant
    let assignment: UInt64?
    /// When the latest assignment without the unit began.
    var lastStart: LogTime?
  }

  /// Processes of a unit that a node has reported as running outside a lease.
  private struct Survivors: Hashable, Sendable {
    let runID: UInt64
    let remark: String
    /// When the leader stops waiting for a node that no longer reports: after its lease and the
    /// unit's stop timeout, as for a holder.
    let until: Instant
  }

  private struct UnitRecord: Hashable, Sendable {
    var unit: ManagedSystemdUnit?
    var first: FirstTakeover?
    var survivors = SortedMap<NodeID, Survivors>()
  }

  private var records = SortedMap<IPAddress, UnitRecord>()
  private var electedAt = Instant(nanoseconds: 0)
  private let times: ServiceAddressTiming

  init(_ times: ServiceAddressTiming) { self.times = times }

  mutating func begin(at now: Instant) { electedAt = now }

  mutating func update(_ entries: [ServiceAddressEntry], index: LogIndex, at now: Instant) {
    let before = records
    records = SortedMap()
    for entry in entries {
      let (old, unit) = (before[entry.service.address], entry.service.options.unit)
      var record = UnitRecord(unit: unit)
      if let old, old.unit?.name == unit?.name { record = old }
      record.unit = unit
      if let hold = entry.hold, hold.number != record.first?.assignment { record.first = nil }
      // An assignment that resumes after a loss of quorum gets a new start time.
      if let hold = entry.hold { record.first?.lastStart = hold.since }
      // An assignment may begin and end within one batch of entries.
      if entry.hold == nil, let last = entry.past.last, last.from != record.first?.lastStart {
        record.first = nil
      }
      let isNew =
        entry.hold == nil && entry.past.isEmpty || old != nil && old?.unit?.name != unit?.name
      if unit != nil, isNew, record.first == nil {
        record.first = FirstTakeover(
          index: index, at: now, assignment: entry.hold?.number,
          lastStart: entry.hold?.since ?? entry.past.last?.from)
      }
      records[entry.service.address] = record
    }
  }

  mutating func handleReport(_ report: AddressCandidateReport, from node: NodeID, at now: Instant) {
    for (address, health) in report.health where health.blocksTakeover {
      _ = records.update(address) {
        let until = now + (report.releaseDelay + ($0.unit?.stopTimeout ?? .zero)).stretched
        $0.survivors[node] = Survivors(runID: report.runID, remark: health.remark, until: until)
      }
    }
    records.updateAll { address, record in
      // A restarted node has not looked at the unit yet while its health is unknown.
      guard let survivors = record.survivors[node], let health = report.health[address],
        !health.blocksTakeover, health.state != .unknown || survivors.runID == report.runID
      else { return }
      record.survivors[node] = nil
    }
  }

  /// The nodes that prevent an assignment of the address.
  func waits(
    for service: ServiceAddress, _ reports: SortedMap<NodeID, CandidateHealthRecord>,
    _ cluster: AddressClusterView, at now: Instant
  ) -> [Wait] {
    guard let record = records[service.address], record.unit != nil || !record.survivors.isEmpty
    else { return [] }
    let unit = record.unit?.name ?? "its unit"
    let waits: [Wait] = cluster.members.compactMap { node in
      if let survivors = record.survivors[node], now < survivors.until {
        return .confirmation(from: node, of: unit, survivors.remark)
      }
      guard let first = record.first else {
        // The node may have told the previous leader that the unit still has processes there.
        let isPending = reports[node] == nil && now < electedAt + times.sublease
        return isPending
          ? Wait(node: node, reason: "waiting for node \(node.number) to report") : nil
      }
      return missingConfirmation(node, reports[node], service, first, cluster, at: now).map {
        .confirmation(from: node, of: unit, $0)
      }
    }
    // Status quotes the first wait, so those that end by themselves go last.
    func isBrief(_ wait: Wait) -> Bool {
      record.survivors[wait.node] == nil && cluster.responsive.contains(wait.node)
    }
    return waits.filter { !isBrief($0) } + waits.filter(isBrief)
  }

  /// Why a first takeover must wait for the node, or nil if it need not.
  private func missingConfirmation(
    _ node: NodeID, _ received: CandidateHealthRecord?, _ service: ServiceAddress,
    _ first: FirstTakeover, _ cluster: AddressClusterView, at now: Instant
  ) -> String? {
    let pending = "no result yet"
    guard received?.report.servesAddresses != false else { return nil }
    if let received, received.isFresh(at: now) {
      // An earlier report may describe an earlier definition of the address.
      let isCurrent = received.report.appliedIndex >= first.index
      guard isCurrent, let health = received.report.health[service.address] else { return pending }
      return health.state == .unknown ? health.remark : nil
    }
    let isResponsive = cluster.responsive.contains(node)
    if now < max(first.at, electedAt) + times.sublease, isResponsive || !service.allows(node) {
      return pending
    }
    guard service.allows(node) else { return nil }
    return "it does not report: start it, or make sure that the unit is stopped there and list "
      + "only the other nodes with kvctl address set \(service.address) --nodes"
  }
}
