internal import Determinism
internal import RaftCore
internal import RaftTypes

/// Runs a cluster on a network in which only some of the links work, and checks that a stable
/// leader emerges and commits entries.
package struct ConnectivityTrial: Sendable {
  /// The cluster's state before the links fail.
  package enum InitialState: Hashable, Sendable {
    /// The links have already failed when the cluster is bootstrapped.
    case born
    /// The given node was the leader of a fully connected cluster, and clients were idle when the
    /// links failed.
    case idle(leader: Int)
    /// The given node was the leader when the links failed, and clients kept writing to it until it
    /// stepped down.
    case busy(leader: Int)
    /// The given node was the leader, was isolated with an unreplicated entry and stepped down. No
    /// election has happened since.
    case tail(leader: Int)

    /// Every initial state for a cluster of `count` nodes.
    package static func all(_ count: Int) -> [InitialState] {
      [.born]
        + (0..<count).flatMap { [.idle(leader: $0), .busy(leader: $0), .tail(leader: $0)] }
    }
  }

  /// The result of a trial.
  package enum Outcome: Hashable, Sendable {
    /// A stable leader commits entries. `timeouts` is the time from the partition to the last
    /// leader change, as a multiple of the maximum election timeout.
    case settled(timeouts: Double, elections: Int)
    /// No leader can be elected. A candidate needs two-way links to a majority of nodes whose logs
    /// are no newer than its own, and no node has them. Any protocol that elects leaders by
    /// comparing logs would be blocked too.
    case blocked
    /// A safety or liveness property was violated.
    case failed(ModelCheckViolation)
  }

  /// The time allowed from the partition to the last change of leader or term, as a multiple of the
  /// maximum election timeout.
  package static let patience: UInt64 = 6
  /// How long leadership must stay stable once it has settled, as a multiple of the maximum
  /// election timeout.
  package static let watch: UInt64 = 6

  package let links: ConnectivityGraph
  package let opening: InitialState
  package let seed: UInt64
  private let settings = Settings.lan

  package init(_ links: ConnectivityGraph, _ initialState: InitialState, seed: UInt64 = 1) {
    self.links = links
    self.opening = initialState
    self.seed = seed
  }

  /// Runs the trial.
  package func run() -> Outcome {
    do throws(ModelCheckViolation) {
      return try simulate()
    } catch {
      return .failed(error)
    }
  }

  private func simulate() throws(ModelCheckViolation) -> Outcome {
    var cluster = try makeInitialCluster()
    let partitionTime = cluster.now
    cluster.links = links
    // In the idle scenario, delay writes for three election timeouts, so that a leader without a
    // quorum steps down before its log can grow.
    if case .idle = opening {
      try cluster.run(until: partitionTime + settings.maxElectionTimeout * 3)
    }
    cluster.isWriting = true
    try cluster.run(until: partitionTime + settings.maxElectionTimeout * Self.patience)
    let (proposed, committed, leadership) = (
      cluster.proposed, cluster.committed, cluster.leadership
    )
    try cluster.run(
      until: partitionTime + settings.maxElectionTimeout * (Self.patience + Self.watch))
    guard cluster.leadership == leadership,
      cluster.leadershipSince <= partitionTime + settings.maxElectionTimeout * Self.patience
    else {
      throw ModelCheckViolation(
        "leadership still moves: \(cluster.leaderChanges) reigns on \(links)")
    }
    guard cluster.leadership != nil else {
      guard !hasElectableNode(cluster) else {
        throw ModelCheckViolation("nobody leads on \(links)")
      }
      return .blocked
    }
    guard cluster.nodes.filter(\.core.isLeader).count == 1 else {
      throw ModelCheckViolation("two nodes go on leading on \(links)")
    }
    // All proposals must have committed, except the last two, which may still be in flight.
    let proposalCount = cluster.proposed - proposed
    guard proposalCount > 0, cluster.committed - committed >= proposalCount - 2 else {
      throw ModelCheckViolation(
        "\(cluster.committed - committed) of \(proposalCount) commit on \(links)")
    }
    let settled = cluster.leadershipSince.since(partitionTime)
    return .settled(
      timeouts: Double(settled.nanoseconds) / Double(settings.maxElectionTimeout.nanoseconds),
      elections: cluster.leaderChanges)
  }

  private func makeInitialCluster() throws(ModelCheckViolation) -> PartiallyConnectedCluster {
    let wanted: Int
    switch opening {
    case .born: return PartiallyConnectedCluster(links, seed: seed, settings: settings)
    case .idle(let leader), .busy(let leader), .tail(let leader): wanted = leader
    }
    var cluster = PartiallyConnectedCluster(
      ConnectivityGraph(all: links.count), seed: seed, settings: settings)
    cluster.isWriting = true
    for _ in 0..<10 {
      try cluster.run(until: cluster.now + .seconds(10)) {
        $0.leadership != nil && $0.committed > 3
      }
      guard let leader = cluster.nodes.firstIndex(where: \.core.isLeader) else { continue }
      if leader == wanted {
        cluster.isWriting = opening == .busy(leader: wanted)
        try cluster.run(until: cluster.now + .seconds(1))
        guard cluster.isWriting || cluster.isQuiet else { continue }
        if opening == .tail(leader: wanted) { try appendUnreplicatedEntry(&cluster, at: wanted) }
        return cluster
      }
      try cluster.step(leader, .transfer(to: cluster.nodes[wanted].id))
      try cluster.run(until: cluster.now + .seconds(1))
    }
    throw ModelCheckViolation("on a whole network node \(wanted + 1) cannot be made to lead")
  }

  private func appendUnreplicatedEntry(_ cluster: inout PartiallyConnectedCluster, at leader: Int)
    throws(ModelCheckViolation)
  {
    cluster.links = ConnectivityGraph(none: links.count)
    try cluster.step(leader, .propose([Proposal(ticket: 0, payload: .command([0]))], .zero))
    try cluster.run(until: cluster.now + settings.maxElectionTimeout * 3)
  }

  private func hasElectableNode(_ cluster: PartiallyConnectedCluster) -> Bool {
    cluster.nodes.indices.contains { candidate in
      let log = cluster.nodes[candidate].core.log.last
      let voters = links.circle(of: candidate).filter { cluster.nodes[$0].core.log.last <= log }
      return voters.count >= links.majority
    }
  }
}
