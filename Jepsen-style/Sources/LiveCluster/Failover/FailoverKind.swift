/// The fault that is injected on the VIP holder.
package enum FailoverKind: String, CaseIterable, Sendable {
  /// kill -9 of kvnode.
  case kill
  /// SIGSTOP of all processes of the host.
  case freeze
  /// The public link goes down while the private link stays up.
  case linkDown = "link-down"
  /// kill -9 of kvnode and guard.
  case killBoth = "kill-both"
  /// The host is partitioned from the other nodes, but clients can still reach it.
  case partition
  /// Peer traffic is dropped in one direction, alternating by round.
  case oneWay = "one-way"
  /// A leadership transfer.
  case transfer

  /// The number of rounds in a full soak test.
  package var soakRounds: Int {
    switch self {
    case .kill, .freeze, .linkDown: 200
    case .killBoth, .partition, .oneWay, .transfer: 60
    }
  }

  /// Returns the median and p99 downtime limits in milliseconds. A one-way partition has none,
  /// because only the leader itself can detect that it sends but receives nothing.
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
