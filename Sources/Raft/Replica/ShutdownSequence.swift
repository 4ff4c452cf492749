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
    case stopped
  }

  /// A second attempt covers a successor that fails during the first.
  private static let transferAttempts = 2

  private var stage = Stage.running
  private var leadershipDeadline = Instant.distantFuture
  private var lastLed: Instant?
  private(set) var nextDeadline = Instant.distantFuture

  var acceptsClients: Bool {
    switch stage {
    case .running, .movingServices, .movingLeadership: true
    case .drainingClients, .stopped: false
    }
  }

  mutating func begin(_ services: ServiceAddressController, _ node: inout ReplicaState) {
    guard case .running = stage else { return }
    node.isLeaving = true
    (stage, nextDeadline) = (.movingServices, node.now + services.handoverTimeout(node))
  }

  mutating func recordLeadership(at now: Instant) { lastLed = now }

  mutating func clientsDrained(_ node: inout ReplicaState) {
    guard case .drainingClients = stage else { return }
    // Writes that followers forwarded before the election may still be in transit. Without a
    // `ForwardedWriteID`, only this node's response tells a follower that it may resend them.
    if let lastLed, !node.core.isLeader, node.store.level < ForwardedWriteID.level {
      nextDeadline = min(nextDeadline, lastLed + node.settings.consensus.electionMost)
    } else {
      nextDeadline = node.now
    }
  }

  mutating func reconcile(
    _ services: ServiceAddressController, _ handover: inout LeaderHandover,
    _ node: inout ReplicaState
  ) {
    if case .movingServices = stage, node.now >= nextDeadline || services.hasHandedOver(node) {
      leadershipDeadline = node.now + node.settings.stopTimeout * UInt64(Self.transferAttempts)
      (stage, nextDeadline) = (.movingLeadership(attempts: 0), leadershipDeadline)
    }
    if case .movingLeadership(let attempts) = stage, moveLeadership(attempts, &handover, &node) {
      node.effects.drainsClients = true
      (stage, nextDeadline) = (.drainingClients, node.now + node.settings.drainTimeout)
    }
    if case .drainingClients = stage, node.now >= nextDeadline {
      (stage, nextDeadline, node.isStopping) = (.stopped, .distantFuture, true)
    }
  }

  /// Returns whether the stage is over. A node stays until the new leader has committed an entry,
  /// because the election may need its vote.
  private mutating func moveLeadership(
    _ attempts: Int, _ handover: inout LeaderHandover, _ node: inout ReplicaState
  ) -> Bool {
    if node.core.isLeader { nextDeadline = leadershipDeadline }
    guard node.now < nextDeadline else { return true }
    guard node.core.isLeader else {
      // Without a quorum, no leader will appear.
      nextDeadline = min(nextDeadline, node.now + node.settings.consensus.electionMost)
      return attempts == 0 || (node.core.leader != nil && node.hasAppliedInTerm)
    }
    if handover.isActive {
      stage = .movingLeadership(attempts: max(1, attempts))
      return false
    }
    guard attempts < Self.transferAttempts, node.core.successor != nil else {
      // A leader that was just elected has yet to hear from its followers.
      return node.isEstablishedLeader
    }
    handover.begin(to: nil, &node)
    stage = .movingLeadership(attempts: attempts + 1)
    return false
  }
}
