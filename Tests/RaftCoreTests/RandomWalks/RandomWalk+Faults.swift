import Determinism
import RaftCore
import RaftTypes

// Disk faults, state divergence and membership changes.
extension RandomWalk {
  mutating func injectScenarioFault(_ id: NodeID) throws {
    switch parameters.scenario {
    case nil, .corruptOneDisk?: break
    case .corruptAllDisks?:
      if !cluster.isUp(id) { corruptLog(id) }
    case .churn?: try random.chance(1, in: 4) ? replaceIncarnation(id) : changeMembers()
    case .divergence?: injectDivergence(id)
    }
  }

  // MARK: Corruption

  /// Corrupts random log slots of a stopped node.
  mutating func corruptLog(_ id: NodeID) {
    guard let last = cluster.servers[id]?.disk.last.index.number, last > 1 else { return }
    switch parameters.scenario {
    case nil, .churn?, .divergence?: break
    case .corruptOneDisk?:
      if id == NodeID(1), random.chance(1, in: 2) {
        cluster.servers[id]?.disk.corrupt(LogIndex(2 + random.below(last - 1)))
      }
    case .corruptAllDisks?:
      for _ in 0..<random.below(8) {
        let index = LogIndex(2 + random.below(last - 1))
        guard let position = position(at: index, of: id), isRedundant(position, of: id) else {
          continue
        }
        cluster.servers[id]?.disk.corrupt(index)
        corruptedSlots += 1
      }
    }
  }

  private func position(at index: LogIndex, of id: NodeID) -> LogPosition? {
    cluster.servers[id]?.disk.slots.first { $0.position.index == index }?.position
  }

  /// Whether this copy can be lost: another disk has the entry, or it was never replicated or
  /// applied.
  private func isRedundant(_ position: LogPosition, of id: NodeID) -> Bool {
    let others = cluster.servers.values.filter { $0.id != id }
    return others.contains { $0.disk.holds(position) }
      || (position.index > cluster.oracle.end && !others.contains { $0.disk.everHeld(position) })
  }

  // MARK: Operators

  /// Destroys a disk or both copies of its hard state. Affects one voter at a time, and only if a
  /// quorum remains.
  private mutating func replaceIncarnation(_ id: NodeID) throws {
    guard cluster.isSettled, let leader = cluster.leader, id != leader,
      let membership = cluster[leader].membership, membership.isVoter(id),
      membership.voters.count >= 3
    else { return }
    replacedIncarnations += 1
    if random.chance(1, in: 2) { return try cluster.replaceDisk(of: id) }
    if cluster.isUp(id) { try cluster.crash(id) }
    cluster.servers[id]?.disk.loseHardState()
    cluster.start(id)
  }

  private mutating func changeMembers() throws {
    guard cluster.isSettled, let leader = cluster.leader else { return }
    let id = randomNode()
    switch random.below(7) {
    case 0: try cluster.change(.promote(id), at: leader)
    case 1: try cluster.change(.demote(id), at: leader)
    case 2: try cluster.change(.remove(id), at: leader)
    case 6:
      let address = "elsewhere-\(random.next())"
      let moved = MemberEndpoints(id: id, peerAddress: address, clientAddress: address)
      try cluster.change(.move([moved]), at: leader)
    case 3:
      if let newcomer = try newcomer() {
        try cluster.change(.replace(id, with: newcomer), at: leader)
      }
    case 4:
      if let newcomer = try newcomer() {
        try cluster.change(.addLearner(newcomer), at: leader)
      }
    case _:
      if let newcomer = try newcomer() { try cluster.change(.add(newcomer), at: leader) }
    }
  }

  /// A new or previously removed server with an empty disk. Occasionally returns a member that has
  /// no server.
  private mutating func newcomer() throws -> Member? {
    guard let leader = cluster.leader, let membership = cluster[leader].membership else {
      return nil
    }
    let id = NodeID(1 + random.below(7))
    guard membership.members[id] == nil else { return nil }
    if random.chance(1, in: 8) { return RaftTestCluster.member(9) }
    if cluster.servers[id] == nil {
      cluster.addServer(RaftTestCluster.member(id.number))
    } else {
      try cluster.replaceDisk(of: id)
    }
    guard let disk = cluster.servers[id]?.disk else { return nil }
    return RaftTestCluster.member(id.number).on(disk.incarnation)
  }

  // MARK: State machines

  private mutating func injectDivergence(_ id: NodeID) {
    let isHealthy = cluster.servers.values.allSatisfy { server in
      !server.hasDiverged && !server.disk.lostState && server.core?.isStateValid ?? true
    }
    guard isHealthy, cluster.isUp(id) else { return }
    cluster.servers[id]?.hasDiverged = true
    // Use a different wrong hash each time. Otherwise a checksum that the leader retains from one
    // node's earlier run could confirm the next node's divergence.
    cluster.servers[id]?.hashError = random.next()
  }
}
