package import ClientProtocol
package import Determinism

/// The fencing that this host can enforce for the VIP, and the resulting lease durations.
package struct AddressLeasePolicy: Hashable, Sendable {
  package let tier: FencingTier
  /// The VIP lease duration, measured from when the leader sent the latest heartbeat round that a
  /// quorum acknowledged.
  package let lease: TimeSpan
  /// How long after the last quorum acknowledgement the host may still serve the VIP, even if its
  /// processes crash or freeze.
  package let linger: TimeSpan

  package init(tier: FencingTier, lease: TimeSpan, linger: TimeSpan) {
    self.tier = tier
    self.lease = lease
    self.linger = linger
  }

  /// Derives the policy for a fencing tier.
  ///
  /// The lease is the minimum election timeout less clock drift, so a normally elected successor
  /// need not wait.
  /// - Parameter lifetime: the kernel's address lifetime, which may expire up to 1.3 s late.
  package init(_ tier: FencingTier, minElectionTimeout: TimeSpan, lifetime: TimeSpan = .seconds(2))
  {
    let lease = minElectionTimeout.shortened
    let linger: TimeSpan =
      switch tier {
      case .none, .loopback, .command: .zero
      case .gate: lease
      case .lifetime: lease + lifetime + .milliseconds(1300)
      }
    self.init(tier: tier, lease: lease, linger: linger)
  }

  /// Whether a claim must wait for all earlier leases to expire. False if the kernel or an
  /// operator's command already guarantees a single holder.
  package var waitsForPreviousHolder: Bool {
    switch tier {
    case .gate, .lifetime: true
    case .none, .loopback, .command: false
    }
  }
}
