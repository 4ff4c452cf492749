internal import RaftTypes

// Builds the initial states with the same actions that the search uses.
extension ModelChecker {
  mutating func prepare(_ initialState: InitialClusterState, _ cluster: inout ModelClusterState)
    throws(ModelCheckViolation)
  {
    guard initialState != .born else { return }
    try elect(0, voter: 1, &cluster)
    try settle(among: [0, 1, 2], &cluster)
    if initialState == .contested || initialState == .unfinished {
      _ = try apply(.propose, at: 0, &cluster)
      if initialState == .contested { try settle(among: [0], &cluster) }
      // The former leader's append stays in flight, because it sends an entry only once.
      try elect(1, voter: 2, &cluster)
      try settle(among: [1], &cluster)
    }
    for index in cluster.nodes.indices { _ = try apply(.expireVotePromise, at: index, &cluster) }
    if initialState == .led {
      // Deliver the leader's heartbeat, then advance the followers' clocks until they may vote for
      // another candidate again.
      try settle(among: [0, 1, 2], &cluster)
      for index in [1, 2] { _ = try apply(.expireVotePromise, at: index, &cluster) }
    }
    // Drop all in-flight messages except append requests that carry entries. Heartbeats and
    // responses will be sent again anyway.
    cluster.inFlight.removeAll { message in
      guard case .append(let append) = transitions.messages[message].message else { return true }
      return append.entries.isEmpty
    }
  }

  /// Makes the node at `index` the leader, using the vote of `voter`.
  private mutating func elect(
    _ index: Int, voter: Int, _ cluster: inout ModelClusterState
  ) throws(ModelCheckViolation) {
    _ = try apply(.expireVotePromise, at: voter, &cluster)
    _ = try apply(.expire, at: index, &cluster)
    for _ in 0..<20 where !transitions.summary(cluster.nodes[index]).isLeader {
      try deliverRound(among: [index, voter], &cluster)
    }
  }

  /// Runs until no messages or writes are pending among these nodes.
  private mutating func settle(
    among nodes: [Int], _ cluster: inout ModelClusterState
  ) throws(ModelCheckViolation) {
    for _ in 0..<20 { try deliverRound(among: nodes, &cluster) }
  }

  /// Delivers all in-flight messages among these nodes in order, and completes their disk writes.
  private mutating func deliverRound(
    among nodes: [Int], _ cluster: inout ModelClusterState
  ) throws(ModelCheckViolation) {
    for message in cluster.inFlight {
      let envelope = transitions.messages[message]
      let (from, to) = (Int(envelope.from.number) - 1, Int(envelope.to.number) - 1)
      guard nodes.contains(from), nodes.contains(to) else { continue }
      if try !apply(.deliver(message), at: to, &cluster) { cluster.take(message) }
    }
    for index in nodes {
      while transitions.summary(cluster.nodes[index]).hasHardStates {
        _ = try apply(.saveHardState, at: index, &cluster)
      }
      while transitions.summary(cluster.nodes[index]).hasWrites {
        _ = try apply(.saveLog, at: index, &cluster)
      }
    }
  }
}
