/// The fault that is injected on the VIP holder.
package enum FailoverFaultKind: String, CaseIterable, Sendable {
  /// kvnode is killed with SIGKILL.
  case kill
  /// All of the host's processes are paused with SIGSTOP.
  case freeze
  /// The client-facing network link goes down while the link to the peers stays up.
  case linkDown = "link-down"
  /// Both kvnode and the vipguard helper are killed with SIGKILL.
  case killBoth = "kill-both"
  /// The host is partitioned from the other nodes, but clients can still reach it.
  case partition
  /// Peer traffic is dropped in one direction, alternating by round.
  case oneWay = "one-way"
  /// The leader transfers leadership gracefully, and the VIP follows.
  case transfer

  /// The number of rounds in a full soak test.
  package var soakRounds: Int {
    switch self {
    case .kill, .freeze, .linkDown: 200
    case .killBoth, .partition, .oneWay, .transfer: 60
    }
  }

  /// Returns the maximum allowed median and p99 downtime in milliseconds. Returns nil for a one-way
  /// partition, where followers may still receive heartbeats and only the leader can detect the
  /// fault.
  package func bound(_ profile: String) -> (median: UInt64, high: UInt64)? {
    switch self {
    case .transfer: (20, 100)
    case .kill: (100, 400)
    case .freeze, .linkDown, .killBoth, .partition:
      profile == "lan-fast" ? (150, 300) : (500, 900)
    case .oneWay: nil
    }
  }
}
