package import ClientProtocol
package import Determinism
package import NetworkTypes
package import RaftTypes

/// Schedules this node's probes of the VIP and the service addresses within one rate limit, and
/// decides from all members' results whether this node is fit to hold each (decision 86). Probes
/// affect only placement and status, never the guarantee of a single holder.
package struct PathMonitor: Sendable {
  package struct Subject: Hashable, Sendable {
    package var holder: NodeID?
    /// The assignment, or the Raft term for the VIP.
    package var assignment: UInt64
    /// Changes with the definition.
    var version: UInt64 = 0
    /// The frames and connections of one probe.
    var cost = 1
    /// False if the address must stay whatever the probes show.
    var mayMove = true

    package init(holder: NodeID?, assignment: UInt64) {
      (self.holder, self.assignment) = (holder, assignment)
    }

    package init(_ entry: ServiceAddressEntry) {
      self.init(holder: entry.hold?.node, assignment: entry.hold?.number ?? 0)
      version = entry.service.version
      mayMove = entry.service.policy != .follow && entry.hold?.pin == nil
      cost = entry.service.options.balancers.reduce(entry.service.addresses.count) {
        $0 + ($1.isUDP ? 0 : !$1.isDirect ? 1 : max($1.backends.count, $1.prefix == nil ? 0 : 8))
      }
    }

    /// The share of the budget that one probe takes.
    var share: TimeSpan { max(Limits.probeSpacing, Limits.probeCost * UInt64(cost)) }
  }

  private let node: NodeID
  private var paths = SortedMap<IPAddress, PathEvidence>()
  private var period = Limits.probePeriod
  /// The gap between routine probes while nothing fails. Many addresses would otherwise cost a
  /// holder more ARP replies than a switch allows.
  private var routineProbeSpacing = TimeSpan.zero
  private var nextProbe = Instant.distantFuture
  private var budgetFreeAt = Instant(nanoseconds: 0)
  private var nextRoutineProbeAt = Instant(nanoseconds: 0)
  /// The addresses with a verdict, or with evidence that may lead to one.
  private var suspects: [IPAddress] = []
  private var nextJudgment = Instant.distantFuture
  package private(set) var verdicts = SortedMap<IPAddress, PathVerdict>()

  package init(node: NodeID) { self.node = node }

  package var nextDeadline: Instant { min(nextProbe, nextJudgment) }

  /// Sets the addresses to probe. A move or a change is probed as soon as it has settled.
  package mutating func update(_ subjects: SortedMap<IPAddress, Subject>, at now: Instant) {
    paths.removeAll { address, _ in subjects[address] == nil }
    for (address, subject) in subjects {
      if paths[address] == nil { paths[address] = PathEvidence(subject, on: node, at: now) }
      _ = paths.update(address) { $0.update(subject, at: now) }
    }
    period = max(Limits.probePeriod, subjects.values.reduce(.zero) { $0 + $1.share })
    let excess = UInt64(max(0, subjects.count - Limits.maxAddressesAtFullProbeRate))
    routineProbeSpacing =
      Limits.probeSpacingAtRest * excess / (excess + Limits.probeSlowdownMidpoint)
    nextProbe = max(budgetFreeAt, now)
    if !suspects.isEmpty { nextJudgment = now }
  }

  /// Records whether this node holds the address and knows of no problem of its own.
  package mutating func setServing(_ address: IPAddress, _ isServing: Bool, at now: Instant) {
    _ = paths.update(address) { $0.setServing(isServing, at: now) }
  }

  /// The address to probe now. Probes take half of the budget, so that urgent ones fit in between.
  package mutating func takeDueProbe(at now: Instant) -> IPAddress? {
    guard now >= nextProbe else { return nil }
    var first: (address: IPAddress, order: (Int, Instant), share: TimeSpan)?
    nextProbe = .distantFuture
    for (address, path) in paths {
      let startAt =
        path.isUrgent || !suspects.isEmpty ? path.dueAt : max(path.dueAt, nextRoutineProbeAt)
      nextProbe = min(nextProbe, startAt)
      let order = (path.isUrgent ? 0 : 1, path.dueAt)
      guard now >= startAt, first.map({ order < $0.order }) ?? true else { continue }
      first = (address, order, path.subject.share)
    }
    guard let first else { return nil }
    nextRoutineProbeAt = now + routineProbeSpacing
    budgetFreeAt = now + first.share / 2
    nextProbe = budgetFreeAt
    _ = paths.update(first.address) { [period] in $0.beginProbe(next: now + period, at: now) }
    return first.address
  }

  /// Takes the result of this node's probe, and returns what to send, unless it is outdated.
  package mutating func complete(_ result: PathReport, at now: Instant) -> PathReport? {
    guard let assignment = paths.update(result.address, { $0.endProbe() }) ?? nil else {
      return nil
    }
    var report = result
    report.assignment = assignment
    receive(report, from: node, at: now)
    report.newlyWorking = []
    return report
  }

  package mutating func receive(_ report: PathReport, from sender: NodeID, at now: Instant) {
    guard let isSuspect = paths.update(report.address, { $0.record(report, from: sender, at: now) })
    else { return }
    if isSuspect, !suspects.contains(report.address) { suspects.append(report.address) }
    guard suspects.contains(report.address) else { return }
    nextJudgment = now
    nextProbe = max(budgetFreeAt, now)
  }

  /// Updates `verdicts`, and returns whether they have changed.
  package mutating func judge(at now: Instant) -> Bool {
    guard now >= nextJudgment else { return false }
    // The time to probe every address once, plus an eighth for timers that fire late.
    let round = max(period, routineProbeSpacing * UInt64(paths.count + paths.count / 8))
    var found = SortedMap<IPAddress, PathVerdict>()
    suspects = suspects.filter { address in
      let result = paths.update(address) { $0.judge(period: round, at: now) }
      found[address] = result?.verdict
      return result?.isSuspect == true
    }
    nextJudgment = suspects.isEmpty ? .distantFuture : now + Limits.pathEvaluationInterval
    defer { verdicts = found }
    return found != verdicts
  }
}
