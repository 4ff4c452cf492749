import Logging
import Replica

/// Tracks why this host cannot hold the VIP. Changes are logged and sent to the replica, so that
/// another node can lead.
struct VIPProblemReporter {
  /// Nil if the host can hold the VIP.
  private(set) var reason: String?

  mutating func update(_ newReason: String?, _ log: Logger, _ submit: (ReplicaInput) -> Void) {
    guard newReason != reason else { return }
    reason = newReason
    submit(.addressProblem(newReason))
    guard let newReason else { return log.notice("this node can hold the VIP again") }
    log.error(
      """
      this node cannot hold the VIP: \(newReason). It still votes and serves clients, and keeps \
      checking
      """)
  }
}
