package import AdminSupport
package import ClientProtocol
package import KeyValueClient
package import RaftTypes

/// Waits until a membership change has taken effect for one member.
package struct MembershipChangeWaiter {
  enum State: Equatable {
    case completed
    /// The node was removed although it was meant to become or remain a member.
    case removed
    /// `lag` is the number of log entries that the node lacks, if the leader reports it.
    case inProgress(lag: UInt64?)
  }

  let node: NodeID
  let goal: MemberStatus
  /// The disk incarnation (unique data directory ID) that the membership must list for this member,
  /// or nil to accept any.
  var disk: DiskIncarnation?
  private var firstLag: UInt64?
  private let monitor: any ProgressMonitor

  package init(
    node: NodeID, goal: MemberStatus, monitor: any ProgressMonitor = NoOpProgressMonitor()
  ) {
    self.monitor = monitor
    self.node = node
    self.goal = goal
  }

  /// Derives the state of the change from a membership response. The change is in progress until
  /// there is a leader and a committed, non-joint configuration.
  func state(_ membership: MembershipResponse) -> State {
    guard membership.leader != nil, membership.isCommitted, !membership.isJoint else {
      return .inProgress(lag: membership[node]?.lag)
    }
    guard let member = membership[node] else { return goal == .nonMember ? .completed : .removed }
    return member.memberStatus == goal && member.disk == disk ?? member.disk
      ? .completed : .inProgress(lag: member.lag)
  }

  /// Polls the membership until the node has the status `goal`.
  package mutating func wait(
    _ client: KeyValueClient, until end: ContinuousClock.Instant
  ) async throws(CommandFailure) {
    defer { monitor.clear() }
    var warnAt = goal == .voter ? ContinuousClock.now + .seconds(5) : nil
    while true {
      // Errors are ignored, because they are transient during a leader election.
      if let membership = try? await client.members() {
        switch state(membership) {
        case .completed: return
        case .removed: throw Self.removalError(of: node)
        case .inProgress(let lag): show(lag)
        }
      }
      if let due = warnAt, due < .now, let status = try? await client.status() {
        warnAt = .now + .seconds(5)
        if let joiner = status.nodes.first(where: { $0.id == node && !$0.reachable }) {
          monitor.warn(
            "node \(node.number) is unreachable at \(joiner.peerAddress); it must catch up to "
              + "become a voter. Behind NAT, it needs kvctl setup --advertise")
          warnAt = nil
        }
      }
      guard !monitor.isInterrupted, ContinuousClock.now < end else {
        throw CommandFailure(
          "kvctl stopped waiting; the membership change continues: see kvctl member ls")
      }
      try? await Task.sleep(for: .milliseconds(100))
    }
  }

  /// Returns the message to print once `node` has reached the status `goal`.
  package static func message(_ node: NodeID, reached goal: MemberStatus) -> String {
    switch goal {
    case .voter: "node \(node.number) is now a voter"
    case .learner: "node \(node.number) is now a learner"
    case .nonMember: "node \(node.number) is no longer a member; stop its process"
    case .joining, .leaving: "node \(node.number) is \(goal.rawValue)"
    }
  }

  private mutating func show(_ lag: UInt64?) {
    let name = "node \(node.number)"
    guard let lag else {
      return monitor.update(share: nil, "\(name): the membership change is in progress")
    }
    let first = max(firstLag ?? lag, lag, 1)
    firstLag = first
    monitor.update(
      share: 1 - Double(lag) / Double(first),
      "\(name) is \(NumberFormat.grouped(lag)) log entries behind the leader")
  }

  private static func removalError(of node: NodeID) -> CommandFailure {
    CommandFailure(
      "node \(node.number) was removed: the leader could not reach it, or it did not keep up "
        + "with the writes; check that it is running and that no firewall blocks its peer port, "
        + "then add it again")
  }
}
