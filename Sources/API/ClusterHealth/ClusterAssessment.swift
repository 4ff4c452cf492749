package import ClientProtocol
internal import Determinism
package import RaftTypes

/// The one judgment of a cluster's health. `kvctl status`, the HTTP API and the dashboard render
/// it. It depends only on the status, and on no message in it (decision 82).
package struct ClusterAssessment: Hashable, Sendable {
  package enum Availability: String, CaseIterable, Sendable {
    case working, failing, unknown
    /// Only for writes, at the memory limit: deletions work, as do writes that fit the reserve.
    case limited
  }

  /// The worst thing that is true of the cluster. The raw value is the name used in JSON.
  package enum Verdict: String, CaseIterable, Sendable {
    case notMember = "not_member"
    case superseded
    case noQuorum = "no_quorum"
    case noLeader = "no_leader"
    case cannotWrite = "cannot_write"
    case clientsRefused = "clients_refused"
    case writesLimited = "writes_limited"
    case vipDown = "vip_down"
    case addressDown = "address_down"
    case degraded, healthy

    package var isOutage: Bool { self != .degraded && self != .healthy }
  }

  package struct Problem: Hashable, Sendable, CustomStringConvertible {
    package let code: HealthCode
    /// Whether clients are affected now, or may be. Otherwise the problem is a warning.
    package var isOutage: Bool
    package var node: NodeID?
    /// The service address that the problem is about, if any.
    package var address: String?
    /// If there is a node, this completes a sentence that starts with its name.
    package let message: String
    package var remedy: String

    package init(
      _ code: HealthCode, of node: NodeID? = nil, _ message: String, isOutage: Bool = false
    ) {
      (self.code, self.node, self.message, self.isOutage) = (code, node, message, isOutage)
      remedy = code.remedy
    }

    package var description: String { node.map { "\($0) \(message)" } ?? message }
  }

  package let verdict: Verdict
  package let reads: Availability
  package let writes: Availability
  /// Nil if the cluster has no virtual IP.
  package let vip: Availability?
  package let quorum: QuorumEvidence
  /// How many more voters may fail before writes stop.
  package let toleratedFailures: Int
  /// Outages first, and causes before their effects.
  package let problems: [Problem]

  package init(_ status: ClusterStatus) {
    let quorum = QuorumEvidence(status)
    let found = ProblemFinder(status: status, quorum: quorum).problems
    problems = found.filter(\.isOutage) + found.filter { !$0.isOutage }
    self.quorum = quorum
    toleratedFailures = quorum.hasLeaderAndQuorum ? status.survivableFailures : 0
    (reads, writes) = (quorum.reads, quorum.writes)
    vip = status.vip.map { vip in
      guard let holder = status.nodes.first(where: { $0.id == vip.holder }) else {
        // A majority that this node cannot reach may have a holder.
        return quorum.leader == nil && !quorum.isComplete ? .unknown : .failing
      }
      return holder.has(.vipBlocked) ? .failing : holder.has(.vipUnverified) ? .unknown : .working
    }
    verdict = Self.verdict(on: problems, quorum, toleratedFailures: toleratedFailures)
  }

  private static func verdict(
    on problems: [Problem], _ quorum: QuorumEvidence, toleratedFailures: Int
  ) -> Verdict {
    func hasOutage(_ codes: HealthCode...) -> Bool {
      problems.contains { $0.isOutage && codes.contains($0.code) }
    }
    if hasOutage(.superseded) { return .superseded }
    if quorum.voters == 0 { return .notMember }
    if !quorum.hasLeaderAndQuorum {
      return quorum.reachable < quorum.needed ? .noQuorum : .noLeader
    }
    if !quorum.canCommit || quorum.leader?.has(.diskFull) == true { return .cannotWrite }
    if hasOutage(.certificateInvalid, .clientsClosed) { return .clientsRefused }
    if quorum.writes == .limited { return .writesLimited }
    if hasOutage(.vipDown, .vipBlocked, .vipLacking) { return .vipDown }
    if hasOutage(.addressDown, .addressUnknown) { return .addressDown }
    return problems.isEmpty && toleratedFailures > 0 ? .healthy : .degraded
  }
}

/// What a status shows about the voters and their leader.
package struct QuorumEvidence: Hashable, Sendable {
  package let voters: Int
  /// The voters that responded to the reporting node.
  package let reachable: Int
  /// The number of reachable voters whose disks can store log entries.
  let storing: Int
  /// Nil unless the leader responded to the reporting node.
  let leader: NodeStatus?
  private let isLeaderKnown: Bool

  init(_ status: ClusterStatus) {
    let connected = status.nodes.filter(status.isConnected)
    let all = status.nodes.filter(\.isVoter).map(\.id)
    let counts = status.jointVoters.map { Self.count($0, among: connected) }
    // A joint configuration needs a majority of each set, so the weaker one decides.
    let weakest = counts.min { a, b in
      (a.reachable > a.voters / 2 ? 1 : 0, a.storing - a.voters / 2)
        < (b.reachable > b.voters / 2 ? 1 : 0, b.storing - b.voters / 2)
    }
    (voters, reachable, storing) = weakest ?? Self.count(all, among: connected)
    leader = connected.first { $0.id == status.leader }
    isLeaderKnown = status.leader != nil
  }

  private static func count(_ voters: [NodeID], among connected: [NodeStatus])
    -> (voters: Int, reachable: Int, storing: Int)
  {
    let reachable = connected.filter { voters.contains($0.id) }
    return (voters.count, reachable.count, reachable.count(where: \.canStore))
  }

  package var needed: Int { voters / 2 + 1 }
  package var hasLeaderAndQuorum: Bool { leader != nil && reachable >= needed }
  var canCommit: Bool { hasLeaderAndQuorum && storing >= needed }
  var isComplete: Bool { reachable == voters }

  /// Whether reads work for the reporting node's clients. Unknown if that node follows a leader but
  /// sees no quorum, because the status responses may only have been late.
  var reads: ClusterAssessment.Availability {
    guard hasLeaderAndQuorum else { return isLeaderKnown ? .unknown : .failing }
    return leader?.refusesClients == true ? .failing : .working
  }

  var writes: ClusterAssessment.Availability {
    if hasLeaderAndQuorum, !canCommit || leader?.has(.diskFull) == true { return .failing }
    return reads == .working && leader?.has(.memoryFull) == true ? .limited : reads
  }
}

extension ClusterStatus {
  /// Whether `node` responded to the reporting node over the peer connection.
  package func isConnected(_ node: NodeStatus) -> Bool {
    node.reachable && !cutOff.contains(node.id)
  }

  /// The failed links between responding nodes. Nodes that have just started are skipped, because
  /// their peers take a moment to reconnect.
  var failedLinks: [(from: NodeStatus, to: NodeStatus)] {
    let settled = nodes.filter {
      isConnected($0) && $0.details?.uptimeSeconds ?? 0 >= Limits.reconnectSeconds
    }
    return settled.flatMap { from in
      settled.filter { from.details?.failedLinks.contains($0.id) == true }.map { (from, $0) }
    }
  }

  /// The slow links that nodes report, from either end. The other end need not have responded.
  var slowLinks: [(ends: [NodeID], problem: LinkProblem)] {
    let failed = failedLinks.map { [$0.from.id, $0.to.id].sorted() }
    return nodes.filter(\.reachable).flatMap { node in
      (node.details?.slowLinks ?? SortedMap()).map { ([node.id, $0].sorted(), $1) }
    }.filter { !failed.contains($0.ends) }
  }

  /// How many more voters may fail: `canLose`, reduced if the next leader might not accept writes.
  /// Any voter may be elected, even one that is out of memory. A failed link between followers also
  /// counts, because one of them may become the leader.
  var survivableFailures: Int {
    let candidates = nodes.filter { $0.isVoter && $0.reachable && $0.details?.isWitness != true }
    guard !candidates.contains(where: { $0.has(.memoryFull) }) else { return 0 }
    let links = failedLinks.filter { $0.from.isVoter && $0.to.isVoter }
    return max(0, canLose - Self.nodes(toBlameFor: links.map { [$0.from.id, $0.to.id] }).count)
  }

  /// Picks nodes so that every link has one of them as an end, those with the most links first.
  static func nodes(toBlameFor links: [[NodeID]]) -> [NodeID] {
    var (links, blamed) = (links, [NodeID]())
    while let worst = links.joined().max(by: { a, b in
      links.count { $0.contains(a) } < links.count { $0.contains(b) }
    }) {
      links.removeAll { $0.contains(worst) }
      blamed.append(worst)
    }
    return blamed
  }
}
