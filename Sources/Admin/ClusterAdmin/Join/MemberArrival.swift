package import AdminSupport
package import ClientProtocol
package import KeyValueClient
package import RaftTypes

/// Waits until a membership change has taken effect for one member.
package struct MemberArrival {
  enum Step: Equatable {
    case arrived
    /// It is no member any more, and was to be one.
    case left
    /// How many entries it lacks, when the leader says.
    case underWay(lag: UInt64?)
  }

  let node: NodeID
  let goal: Standing
  /// The disk that the member must have; nil: any.
  var disk: DiskIncarnation?
  private var firstLag: UInt64?
  private let monitor: any ProgressMonitor

  package init(node: NodeID, goal: Standing, monitor: any ProgressMonitor = SilentMonitor()) {
    self.monitor = monitor
    self.node = node
    self.goal = goal
  }

  /// Interprets one response. It is final only if it names a leader and no change is in progress.
  func step(_ membership: MembershipAnswer) -> Step {
    guard membership.leader != nil, membership.isCommitted, !membership.isJoint else {
      return .underWay(lag: membership[node]?.lag)
    }
    guard let member = membership[node] else { return goal == .stranger ? .arrived : .left }
    return member.standing == goal && member.disk == disk ?? member.disk
      ? .arrived : .underWay(lag: member.lag)
  }

  /// Polls until the member has reached its goal.
  package mutating func watch(
    _ client: KeyValueClient, until end: ContinuousClock.Instant
  ) async throws(CommandFailure) {
    defer { monitor.clear() }
    var warnAt = goal == .voter ? ContinuousClock.now + .seconds(5) : nil
    while true {
      // A cluster between two leaders answers again soon.
      if let membership = try? await client.members() {
        switch step(membership) {
        case .arrived: return
        case .left: throw Self.departure(of: node)
        case .underWay(let lag): show(lag)
        }
      }
      if let due = warnAt, due < .now, let status = try? await client.status() {
        warnAt = .now + .seconds(5)
        if status.nodes.contains(where: { $0.id == node && !$0.reachable }) {
          monitor.warn("node \(node.number) is unreachable; it must catch up to become a voter")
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

  /// Describes the result.
  package static func sentence(_ node: NodeID, reached goal: Standing) -> String {
    switch goal {
    case .voter: "node \(node.number) is now a voter"
    case .learner: "node \(node.number) is now a learner"
    case .stranger: "node \(node.number) is no longer a member; stop its process"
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
      "\(name) is \(Figures.grouped(lag)) log entries behind the leader")
  }

  private static func departure(of node: NodeID) -> CommandFailure {
    CommandFailure(
      "node \(node.number) was removed: the leader could not reach it, or it did not keep up "
        + "with the writes; check that it is running and that no firewall blocks its peer port, "
        + "then add it again")
  }
}
