package import AdminSupport
internal import ClientProtocol
package import KeyValueClient
package import RaftTypes

/// A target membership that takes several changes to reach. Each step is computed from the current
/// membership, so an interrupted run can be resumed by repeating it.
package enum MembershipPlan {
  /// These members become the voters, and all others learners.
  case voters([NodeID])
  /// Members with a higher ID are removed.
  case trim(above: NodeID)

  enum Step: Equatable {
    case promote(NodeID)
    case transfer
    case demote(NodeID)
    case remove(NodeID)
    /// Wait for a change that is in progress.
    case wait
    case done
  }

  /// Returns the next membership change to make. The order is:
  /// - Promotions come before demotions.
  /// - Leadership is transferred before the leader is demoted.
  /// - Members in `down` are demoted or removed before live ones, so that live voters always form a
  ///   majority.
  func step(in view: MembershipResponse, down: [NodeID] = []) -> Step {
    let leaving = view.members.filter { !retains($0.id) }
    let order = leaving.filter { down.contains($0.id) } + leaving.reversed()
    guard let leader = view.leader, view.isCommitted, !view.isJoint else { return .wait }
    switch self {
    case .trim: return order.first.map { .remove($0.id) } ?? .done
    case .voters(let wanted):
      if let next = wanted.first(where: { view[$0]?.memberStatus != .voter }) {
        return view[next]?.memberStatus == .learner ? .promote(next) : .wait
      }
      guard wanted.contains(leader) else { return .transfer }
      let other = order.first { $0.memberStatus != .learner }
      return other.map { $0.memberStatus == .voter ? .demote($0.id) : .wait } ?? .done
    }
  }

  /// Throws, before anything is changed, if the goal cannot be reached safely.
  func check(_ status: ClusterStatus) throws(CommandFailure) {
    func failure(_ problem: String) -> CommandFailure {
      CommandFailure("\(problem); nothing was changed")
    }
    guard status.leader != nil else {
      throw CommandFailure(
        "the cluster has no leader: see kvctl status; nothing was changed", status: .unavailable)
    }
    let members = status.nodes.filter { $0.memberStatus != .nonMember }
    switch self {
    case .voters(let wanted):
      for id in wanted {
        guard let node = members.first(where: { $0.id == id }) else {
          throw failure("node \(id.number) is not a member of the cluster (see kvctl member ls)")
        }
        guard node.canStore else {
          throw failure(
            """
            node \(id.number) is unreachable, or its disk is full or does not respond, so it \
            cannot be a voter (see kvctl status)
            """)
        }
      }
    case .trim(let last):
      let kept = members.filter { $0.id <= last && $0.memberStatus == .voter }
      guard members.contains(where: { $0.id > last }) else { return }
      guard kept.count(where: \.canStore) > kept.count / 2 else {
        throw failure(
          "the remaining voters (IDs up to \(last.number)) would have no quorum: too few of "
            + "them are running")
      }
    }
  }

  /// Polls the status until it passes `check`, or the timeout ends. One status is not enough: it
  /// omits a node that responds 250 ms late, as can happen on a busy host or between sites.
  private func checkedStatus(of cluster: KeyValueClient) async throws -> ClusterStatus {
    let end = ContinuousClock.now + Limits.planCheckTimeout
    while true {
      let status = try await cluster.status()
      do {
        try check(status)
        return status
      } catch { if ContinuousClock.now >= end { throw error } }
      try await Task.sleep(for: .milliseconds(100))
    }
  }

  /// Carries the plan out.
  /// - Parameter report: receives each step that the cluster has accepted.
  package func run(
    _ configuration: ClientConfiguration, monitor: any ProgressMonitor,
    report: (String) throws -> Void
  ) async throws {
    let status = try await checkedStatus(of: KeyValueClient(configuration))
    // Prefer to connect directly to the nodes that the plan keeps. While the plan runs, the VIP may
    // move, and the nodes at the configured endpoints may be removed.
    var direct = configuration
    direct.endpoints =
      status.nodes.filter { $0.reachable && retains($0.id) }
      .compactMap { Endpoint($0.clientAddress)?.secured(as: configuration.endpoints[0]) }
      + configuration.endpoints
    let cluster = KeyValueClient(direct)
    let end = ContinuousClock.now + Limits.joinTimeout
    var blocker = "a membership change is in progress"
    var (failedTransfers, failedElections) = (0, 0)
    while !monitor.isInterrupted, ContinuousClock.now < end,
      failedElections < Limits.failedTransferElections
    {
      var done: String?
      do throws(ClientError) {
        let down = try await cluster.status().nodes.filter { !$0.canStore }.map(\.id)
        let next = step(in: try await cluster.members(), down: down)
        guard next != .done else { return }
        done = try await perform(
          next, in: cluster, leaders: transferTargets(afterFailures: failedTransfers))
      } catch {
        guard error.retryable || error.outcome == .unknown || error.code == .transferFailed else {
          throw error
        }
        blocker = error.message
        if error.code == .transferFailed {
          failedTransfers += 1
          // A retryable failure has not deposed the leader: the target may only need more time.
          if !error.retryable { failedElections += 1 }
        }
      }
      if let done { try report(done) } else { try await Task.sleep(for: .milliseconds(100)) }
    }
    throw CommandFailure(
      "the membership change stopped early (\(blocker)): repeat the command to finish")
  }

  /// The nodes to transfer leadership to, in order. Each failure moves the first one to the end, so
  /// that one slow node does not block the plan.
  func transferTargets(afterFailures failures: Int) -> [NodeID] {
    guard case .voters(let wanted) = self else { return [] }
    return wanted.indices.map { wanted[($0 + failures) % wanted.count] }
  }

  private func retains(_ node: NodeID) -> Bool {
    switch self {
    case .voters(let wanted): wanted.contains(node)
    case .trim(let last): node <= last
    }
  }

  private func perform(
    _ step: Step, in cluster: KeyValueClient, leaders: [NodeID]
  ) async throws(ClientError) -> String? {
    switch step {
    case .promote(let node):
      try await cluster.promoteMember(node)
      return "promoting node \(node.number)"
    case .transfer:
      for target in leaders {
        do { return "leader is now \(try await cluster.transferLeadership(to: target))" } catch {
          // Ignore `badRequest`. It means that `target` cannot take over leadership, for example
          // because it is drained.
          guard error.code == .badRequest else { throw error }
        }
      }
      // Leadership could not be transferred to any of the desired voters. Demote the leader
      // instead, which makes it hand leadership to any remaining voter.
      guard let leader = try await cluster.members().leader, !retains(leader) else {
        return nil
      }
      return try await perform(.demote(leader), in: cluster, leaders: leaders)
    case .demote(let node):
      try await cluster.demoteMember(node)
      return "demoting node \(node.number)"
    case .remove(let node):
      try await cluster.removeMember(node)
      return "removing node \(node.number)"
    case .wait, .done: return nil
    }
  }
}
