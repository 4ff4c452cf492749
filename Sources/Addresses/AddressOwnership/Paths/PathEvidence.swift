internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// The members' latest probes of one address, and what follows from them for this node.
///
/// One round of failed probes is enough to report an outage. This node gives up the address only
/// after a second round, or if another member is known to have better connectivity.
struct PathEvidence: Sendable {
  private struct Record: Sendable {
    let report: PathReport
    let at: Instant
    /// Since when `report.hasGateway` has had its value, and likewise `report.reachesNetwork`.
    let gatewaySince: Instant
    let networkSince: Instant
  }

  private let node: NodeID
  private(set) var subject: PathMonitor.Subject
  private(set) var dueAt: Instant
  /// Whether the next probe follows a change or a new problem, and so precedes the routine ones.
  private(set) var isUrgent = true
  private var probedUntil: Instant?
  private var records = SortedMap<NodeID, Record>()
  private var hadGateway = false
  private var hadNetwork = false
  /// The paths that worked from this node while another held the address. The former holder has
  /// never probed them, and in a pair it is the only prober.
  private var worked: [String] = []
  /// From when failed probes count against this node as the holder; one that ends sooner may have
  /// begun before the node served the address. Nil while the node does not serve it.
  private var settledAt: Instant?
  private var downSince: Instant?
  /// The outage for which this node wants to give up the address.
  private var yieldReason: String?
  private var backoff: (reason: String, until: Instant, span: TimeSpan)?

  init(_ subject: PathMonitor.Subject, on node: NodeID, at now: Instant) {
    (self.subject, self.node) = (subject, node)
    // Even without a holder, to learn whether this host has a gateway before it can lose it.
    dueAt = now + Limits.probeDelay
  }

  mutating func update(_ new: PathMonitor.Subject, at now: Instant) {
    guard new != subject else { return }
    if new.holder != node, let reason = yieldReason {
      let previous = backoff.flatMap {
        now < $0.until + $0.span * 2 ? $0.span : nil
      }
      let span =
        previous.map { min($0 * 2, Limits.pathBackoff.upperBound) } ?? Limits.pathBackoff.lowerBound
      backoff = (reason, now + span, span)
    }
    (subject, probedUntil, downSince, yieldReason) = (new, nil, nil, nil)
    if new.holder != nil { (dueAt, isUrgent) = (now + Limits.probeDelay, true) }
    if settledAt != nil { settledAt = now + Limits.probeDuration }
  }

  mutating func setServing(_ isServing: Bool, at now: Instant) {
    settledAt = isServing ? settledAt ?? now + Limits.probeDuration : nil
  }

  mutating func beginProbe(next: Instant, at now: Instant) {
    dueAt = subject.holder == nil ? .distantFuture : next
    (probedUntil, isUrgent) = (now + Limits.probeDuration, false)
  }

  /// The assignment that was probed, or nil if it has changed since.
  mutating func endProbe() -> UInt64? { probedUntil.take().map { _ in subject.assignment } }

  /// Stores a member's report, and returns whether it shows a problem for `judge` to evaluate. A
  /// new problem makes this node probe at once.
  mutating func record(_ report: PathReport, from sender: NodeID, at now: Instant) -> Bool {
    let old = records[sender]
    func since(_ value: KeyPath<PathReport, Bool>, _ start: KeyPath<Record, Instant>) -> Instant {
      old.flatMap { $0.report[keyPath: value] == report[keyPath: value] ? $0[keyPath: start] : nil }
        ?? now
    }
    records[sender] = Record(
      report: report, at: now, gatewaySince: since(\.hasGateway, \.gatewaySince),
      networkSince: since(\.reachesNetwork, \.networkSince))
    let isNew =
      report.failures.contains(where: \.hasWorked)
      && (old?.report.failures.contains(where: \.hasWorked) != true
        || old?.report.assignment != report.assignment)
      || old?.report.hasGateway == true && !report.hasGateway
    if isNew, subject.holder != nil, now >= probedUntil ?? now {
      (dueAt, isUrgent) = (min(dueAt, now), true)
    }
    if sender == node {
      hadGateway = hadGateway || report.hasGateway
      worked = (worked + report.newlyWorking).suffix(Limits.maxRememberedWorkingPaths)
      hadNetwork = hadNetwork || report.reachesNetwork && subject.holder != node
    }
    return !report.failures.isEmpty || sender == node && hadGateway && !report.hasGateway
  }

  mutating func judge(period: TimeSpan, at now: Instant) -> (verdict: PathVerdict?, isSuspect: Bool)
  {
    // Successes expire sooner than failures, so that a dead member's cannot hide an outage.
    records.removeAll {
      now >= $1.at + period * ($1.report.failures.isEmpty ? 1 : 2) + Limits.probeSlack
    }
    let isHolder = subject.holder == node
    var verdict = isHolder ? judgeHolder(at: now) : judgeStandby(at: now)
    if let reason = lostGateway, isHolder || subject.mayMove {
      verdict = subject.mayMove ? .unfit(reason) : .down(reason)
    }
    let isSuspect =
      verdict != nil || records.contains { !$1.report.failures.isEmpty }
      || hadGateway && records[node]?.report.hasGateway == false
    return (verdict, isSuspect)
  }

  private var probers: [(node: NodeID, record: Record)] {
    records.filter { subject.holder ?? $0 != $0 && $1.report.assignment == subject.assignment }
      .map { (node: $0.0, record: $0.1) }
  }

  private mutating func judgeHolder(at now: Instant) -> PathVerdict? {
    let since = downSince.take()
    yieldReason = nil
    guard let settledAt else { return nil }
    let current = probers.filter { $0.record.report.failures.isEmpty || $0.record.at >= settledAt }
    let valid = current.filter(\.record.report.reachesNetwork)
    guard let first = valid.first else {
      return current.first { !$0.record.report.failures.isEmpty }.map {
        .unverified(
          "node \($0.node.number) reaches no host on its network, so it or the holder is cut off")
      }
    }
    let common = first.record.report.failures.map { failure in
      valid.compactMap { $0.record.report.failures.first { $0.path == failure.path } }
    }.filter { $0.count == valid.count }
    let names = valid.map { "\($0.node.number)" }.joined(separator: ", ")
    func describe(_ failure: PathReport.Failure) -> String {
      "probes from node\(valid.count > 1 ? "s" : "") \(names) get no answer to \(failure.path); "
        + failure.kind.likelyCause
    }
    let broken = common.filter { $0.contains { $0.hasWorked || worked.contains($0.path) } }
    let blamed = broken.first { $0.allSatisfy(\.kind.implicatesHolder) }
    guard let outage = (blamed ?? broken.first)?.first else {
      return common.first.map { .unverified(describe($0[0])) }
    }
    guard blamed != nil, subject.mayMove else { return .down(describe(outage)) }
    downSince = since ?? now
    guard valid.contains(where: { $0.record.at >= (since ?? now) + Limits.pathConfirmation }) else {
      return .down(describe(outage))
    }
    yieldReason = "did not answer \(outage.path) when it held the address"
    return .unfit(describe(outage))
  }

  private func judgeStandby(at now: Instant) -> PathVerdict? {
    guard subject.mayMove else { return nil }
    if let backoff, now < backoff.until {
      return .unfit(
        "\(backoff.reason), and is no standby for \(backoff.span.milliseconds / 1000) s after that")
    }
    // If no member reaches anything, the holder may simply have been their only neighbor.
    guard hadNetwork, let own = probers.first(where: { $0.node == node })?.record,
      !own.report.reachesNetwork, !own.report.failures.isEmpty,
      let other = probers.first(where: {
        $0.record.report.reachesNetwork && $0.record.at >= own.networkSince
      })
    else { return nil }
    return .unfit(
      "reaches no host on the address's network, unlike node \(other.node.number); "
        + "check its switch port"
    )
  }

  /// Describes the loss of this node's gateway, if two of its probes found none while another
  /// member still reached its own.
  private var lostGateway: String? {
    guard hadGateway, let own = records[node], !own.report.hasGateway, own.at > own.gatewaySince
    else { return nil }
    let other = records.first {
      $1.report.hasGateway && $1.at >= own.gatewaySince
        && $1.gatewaySince + Limits.probeDuration <= own.at
    }
    return other.map {
      "has lost its default route or its gateway, unlike node \($0.0.number); "
        + "check ip route, ip -6 route and its switch port"
    }
  }
}

extension PathReport.Failure.Kind {
  /// False if a backend is at fault, so that another holder would do no better.
  fileprivate var implicatesHolder: Bool { self == .resolution || self == .balancer }

  fileprivate var likelyCause: String {
    switch self {
    case .resolution: "check the holder's switch port and VLAN"
    case .balancer:
      "look for a firewall or mangle rule or br_netfilter; an allow-list must admit the members"
    case .deadBackends: "the backends do not answer either"
    case .directBackend: "check that the backend has the address on lo, or drain it"
    }
  }
}
