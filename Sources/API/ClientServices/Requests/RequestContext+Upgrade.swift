package import ClientProtocol
package import RaftTypes

extension RequestContext {
  /// Raises the feature level to 7 or above, once every member has reported that none of its
  /// clients relies on durations without a unit. The error names clients, so only root may call it.
  package func raiseLevelUnlessClientsBreak(
    to level: FeatureLevel?, _ completion: @escaping Completion<ClientReply.Body>
  ) {
    fetchCurrentStatus(completion) { status throws(ClientError) in
      // A cluster below `oldestLive` has a 0.4.0 leader, which supports no level above that.
      let isLive = status.level >= .oldestLive
      if isLive, status.level < .durationUnits { try Self.requireNoObstacle(in: status) }
      self.submitStep(.raiseLevel(to: isLive ? level : .oldestLive), completion) {
        completion(.success($0))
      }
    }
  }

  /// The status has this node's applied level, so the node first catches up with the leader.
  private func fetchCurrentStatus(
    _ completion: @escaping Completion<ClientReply.Body>,
    next: @escaping (ClusterStatus) throws(ClientError) -> Void
  ) {
    submitStep(.examine(.keys([]), .linearizable), completion) { _ in
      self.submitStep(.clusterStatus, completion) { reply throws(ClientError) in
        guard case .status(let status) = reply else { throw .unexpectedReply }
        try next(status)
      }
    }
  }

  private static func requireNoObstacle(in status: ClusterStatus) throws(ClientError) {
    let outcome = "the cluster remains at feature \(status.level), because"
    if let old = status.nodes.first(where: { $0.reachable && status.behindNewest.contains($0.id) })
    {
      throw .badRequest("\(outcome) node \(old.id.number) runs an older version; upgrade it first")
    }
    let obstacles = status.nodes.compactMap(\.upgradeObstacle)
    guard !obstacles.isEmpty else { return }
    throw .badRequest(
      """
      \(outcome) \(FeatureLevel.durationUnits) rejects a ttl or another duration without a unit: \
      \(obstacles.joined(separator: "; ")). Correct that, or upgrade anyway with --force (over \
      HTTP, ?force)
      """)
  }
}

extension NodeStatus {
  fileprivate var upgradeObstacle: String? {
    guard reachable, let senders = details?.unitlessDurationClients else {
      let problem = reachable ? "does not report" : "is unreachable"
      return "node \(id.number) \(problem), so it is unknown what its clients send"
    }
    return senders.isEmpty ? nil : "node \(id.number) received one from \(senders)"
  }
}
