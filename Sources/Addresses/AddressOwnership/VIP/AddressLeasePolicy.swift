package import ClientProtocol
package import Determinism

/// How this host stops serving the virtual IP (VIP) when its lease ends, and the lease durations
/// that follow from that mechanism.
package struct AddressLeasePolicy: Hashable, Sendable {
  package let tier: FencingTier
  /// The duration of the VIP lease. The lease starts at the send time of the leader's latest
  /// quorum-acknowledged heartbeat.
  package let lease: TimeSpan
  /// How long after the last quorum acknowledgement the host may still serve the VIP, even if its
  /// processes crash or freeze.
  package let releaseDelay: TimeSpan

  package init(tier: FencingTier, lease: TimeSpan, releaseDelay: TimeSpan) {
    self.tier = tier
    self.lease = lease
    self.releaseDelay = releaseDelay
  }

  /// Derives the policy from the fencing tier, which is the mechanism that stops this host from
  /// serving an expired VIP.
  ///
  /// The lease lasts for the minimum election timeout minus an allowance for clock drift. It has
  /// therefore already expired when a new leader wins a normal election, and that leader need not
  /// wait.
  /// - Parameter lifetime: the address's lifetime in the kernel. The kernel may remove the address
  ///   up to 1.3 s late.
  package init(_ tier: FencingTier, minElectionTimeout: TimeSpan, lifetime: TimeSpan = .seconds(2))
  {
    let lease = minElectionTimeout.shortened
    let releaseDelay: TimeSpan =
      switch tier {
      case .none, .loopback, .command: .zero
      case .fence: lease
      case .lifetime: lease + lifetime + .milliseconds(1300)
      }
    self.init(tier: tier, lease: lease, releaseDelay: releaseDelay)
  }

  /// Whether a new leader must wait for all earlier VIP leases to expire before acquiring the VIP.
  /// False if the kernel or an operator-supplied command already guarantees that only one node has
  /// the VIP.
  package var waitsForPreviousHolder: Bool {
    switch tier {
    case .fence, .lifetime: true
    case .none, .loopback, .command: false
    }
  }
}
