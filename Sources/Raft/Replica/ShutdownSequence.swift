internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// The order of a graceful shutdown. The node serves requests until the last stage, and every stage
/// has a deadline.
struct ShutdownSequence: Sendable {
  private enum Stage: Sendable {
    case running
    case movingServices
    case movingLeadership(attempts: Int)
    case drainingClients
    /// No transfer has succeeded. The leader has answered its clients, and has stepped down.
    case resigned
    case stopped
  }

  /// A second attempt covers a successor that fails during the first.
  private static let transferAttempts = 2

  private var stage = Stage.running
  private var stageDeadline = Instant.distantFuture
  /// No transfer begins after this time.
  private var transferDeadline = Instant.distantFuture
  private var succession: SuccessionMonitor?
  /// Whether the node has led since the stop began. Leadership can move along with the services.
  private var hasLed = false
  private var hasResigned = false

  /// Bounds the transfers and the wait for a successor together.
  private var leadershipDeadline: Instant { transferDeadline + Limits.succession }

  var nextDeadline: Instant { min(stageDeadline, succession?.nextDeadline ?? .distantFuture) }

  var acceptsClients: Bool {
    switch stage {
    case .running, .movingServices, .movingLeadership: true
    case .drainingClients, .resigned, .stopped: false
    }
  }

  mutating func begin(_ services: ServiceAddressController, _ node: inout ReplicaState) {
    guard case .running = stage else { return }
    node.isLeaving = true
    enter(.movingServices, until: node.now + services.handoverTimeout(node))
  }

  mutating func receiveStatus(_ bytes: Bytes, from peer: NodeID, _ node: inout ReplicaState) {
    // Ignore an undecodable report. `SuccessionMonitor` times out if no valid one arrives.
    guard succession != nil, let report = try? NodeStatusReport(decoding: bytes),
      report.status.id == peer
    else { return }
    succession?.receive(report, &node)
  }

  mutating func clientsDrained(_ node: inout ReplicaState) {
    if case .drainingClients = stage { stageDeadline = node.now }
  }

  mutating func reconcile(
    _ services: ServiceAddressController, _ handover: inout LeaderHandover,
    _ node: inout ReplicaState
  ) {
    if node.core.isLeader { hasLed = true }
    if case .movingServices = stage, node.now >= stageDeadline || services.hasHandedOver(node) {
      transferDeadline = node.now + node.settings.stopTimeout * UInt64(Self.transferAttempts)
      enter(.movingLeadership(attempts: 0), until: transferDeadline)
    }
    if case .movingLeadership(let attempts) = stage, moveLeadership(attempts, &handover, &node) {
      node.effects.drainsClients = true
      enter(.drainingClients, until: node.now + node.settings.drainTimeout)
    }
    if case .resigned = stage, node.core.isLeader || isSuccessorWaitOver(&node) {
      enter(.drainingClients, until: node.now)
    }
    guard case .drainingClients = stage, node.now >= stageDeadline else { return }
    if node.core.successor != nil, !hasResigned, node.now < leadershipDeadline {
      (hasResigned, node.core.isResigning) = (true, true)
      node.queue.inputs.append(.timePassed)
      enter(.resigned, until: leadershipDeadline)
      succession = SuccessionMonitor(&node)
    } else {
      enter(.stopped, until: .distantFuture)
      node.isStopping = true
    }
  }

  private mutating func enter(_ next: Stage, until deadline: Instant) {
    (stage, stageDeadline, succession) = (next, deadline, nil)
  }

  /// Returns whether the stage is over.
  private mutating func moveLeadership(
    _ attempts: Int, _ handover: inout LeaderHandover, _ node: inout ReplicaState
  ) -> Bool {
    stageDeadline = leadershipDeadline
    guard node.core.isLeader else {
      // A leader that only lost its quorum is still in its own term, and has no successor.
      let hasGivenWay = attempts > 0 || (hasLed && node.core.ballot.vote != node.settings.id)
      return !hasGivenWay || isSuccessorWaitOver(&node)
    }
    if handover.isActive {
      enter(.movingLeadership(attempts: max(1, attempts)), until: leadershipDeadline)
      return node.now >= leadershipDeadline
    }
    guard node.now < transferDeadline else { return true }
    guard attempts < Self.transferAttempts, node.core.successor != nil else {
      enter(stage, until: transferDeadline)
      // A leader that was just elected has yet to get replies from its followers.
      return node.isEstablishedLeader
    }
    handover.begin(to: nil, &node)
    enter(.movingLeadership(attempts: attempts + 1), until: leadershipDeadline)
    return false
  }

  private mutating func isSuccessorWaitOver(_ node: inout ReplicaState) -> Bool {
    if succession == nil { succession = SuccessionMonitor(&node) }
    return node.now >= leadershipDeadline || succession?.reconcile(&node) == true
  }
}
