package import Determinism

/// Timeouts for service addresses, derived from the cluster's election timeouts.
package struct ServiceAddressTiming: Hashable, Sendable {
  /// How long a holder keeps its address after requesting a renewal. It outlasts two election
  /// attempts, so that a leader change moves no address.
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
  /// A node that has not reported for this long is not a candidate, and its addresses are
  /// reassigned once their subleases expire.
  var reportTimeout: TimeSpan { sublease / 2 }
  /// How long a proposal waits for its outcome before it is repeated.
  var proposalTimeout: TimeSpan { interval * 2 }
}
