package import ClientProtocol
package import RaftTypes

extension RequestContext {
  /// Raises the feature level to 7 or above, once every member has reported that none of its
  /// clients relies on durations without a unit. The error names clients, so only root may call it.
  package func raiseLevelUnlessClientsBreak(
    to level: FeatureLevel?, wasRaised: Bool = false,
    _ completion: @escaping Completion<ClientReply.Body>
  ) {
    fetchCurrentStatus(completion) { status throws(ClientError) in
      if status.level < .nodeConditions {
        // Members send the report only from level 6, which breaks no client.
        try Self.reject(
          status.nodes.filter { !$0.reachable || status.behindNewest.contains($0.id) }
            .compactMap(\.upgradeObstacle), in: status)
        return self.submitStep(.raiseLevel(to: .nodeConditions), completion) { _ in
          self.raiseLevelUnlessClientsBreak(to: level, wasRaised: true, completion)
        }
      }
      if status.level < .durationUnits {
        try Self.reject(
          status.nodes.compactMap(\.upgradeObstacle), in: status, wasRaised: wasRaised)
      }
      self.submitStep(.raiseLevel(to: level), completion) { completion(.success($0)) }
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

  private static func reject(
    _ obstacles: [String], in status: ClusterStatus, wasRaised: Bool = false
  ) throws(ClientError) {
    guard !obstacles.isEmpty else { return }
    let outcome =
      wasRaised
      ? "was raised to feature \(status.level), which cannot be undone, but no further"
      : "remains at feature \(status.level)"
    throw .badRequest(
      """
      the cluster \(outcome), because \(FeatureLevel.durationUnits) \
      rejects a ttl or another duration without a unit: \(obstacles.joined(separator: "; ")). \
      Correct that, or upgrade anyway with --force (over HTTP, ?force)
      """)
  }
}

extension NodeStatus {
  fileprivate var upgradeObstacle: String? {
    guard reachable, let senders = details?.bareDurationSenders else {
      let cause = reachable ? "runs an older version" : "is unreachable"
      return "node \(id.number) \(cause), so it is unknown what its clients send"
    }
    return senders.isEmpty ? nil : "node \(id.number) received one from \(senders)"
  }
}
