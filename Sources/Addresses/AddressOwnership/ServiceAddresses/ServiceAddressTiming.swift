package import Determinism

/// Timeouts for service addresses, derived from the cluster's election timeouts.
package struct ServiceAddressTiming: Hashable, Sendable {
  /// The duration of the lease that the leader grants on a service address, measured from when the
  /// holder requested the renewal. The lease is longer than two election attempts, so that a leader
  /// change does not move any address.
  package let sublease: TimeSpan

  /// How long a new leader collects reports before assigning addresses. Followers report as soon as
  /// they learn of the leader.
  let initialReportWait: TimeSpan

  package init(maxElectionTimeout: TimeSpan, heartbeat: TimeSpan) {
    sublease = maxElectionTimeout * 3
    initialReportWait = heartbeat * 2
  }

  /// How often a node reports to the leader.
  package var interval: TimeSpan { sublease / 8 }
  /// How often the hosts of an address that needs no quorum send heartbeats, while they do.
  package var heartbeatInterval: TimeSpan { sublease / 12 }
  /// How old a holder's report may be for the leader to vouch for it.
  var vouchingAge: TimeSpan { interval * 3 / 2 }
  /// A node that has not reported to the leader for this long gets no new addresses. Its current
  /// addresses are reassigned once their leases expire.
  var reportTimeout: TimeSpan { sublease / 2 }
  /// How long the leader waits for the outcome of a proposed assignment change before proposing it
  /// again.
  var proposalTimeout: TimeSpan { interval * 2 }
  /// How long a newly started leader waits for members that may have forced a pin.
  var forcedPinWait: TimeSpan { max(sublease * 2, Limits.forcedPinWait) }
}
