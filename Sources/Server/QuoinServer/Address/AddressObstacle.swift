import Logging
import Replica

/// What stands in the way of holding the cluster's address on this host. Whenever that changes the
/// replica hears of it, so that others lead, and a person, who can mend it.
struct AddressObstacle {
  /// Nil: nothing does.
  private(set) var reason: String?

  mutating func becomes(_ found: String?, _ log: Logger, _ offer: (ReplicaInput) -> Void) {
    guard found != reason else { return }
    reason = found
    offer(.addressObstacle(found))
    guard let found else { return log.notice("this node can hold the VIP again") }
    log.error(
      """
      this node cannot hold the VIP: \(found). It still votes and serves clients, and keeps \
      checking
      """)
  }
}
