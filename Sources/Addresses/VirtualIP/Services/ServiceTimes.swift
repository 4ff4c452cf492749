package import Determinism

/// The times of service addresses, which follow from the cluster's election timeouts.
package struct ServiceTimes: Hashable, Sendable {
  /// S: for so long after it asked a holder keeps its address. Longer than an election that needs a
  /// second attempt, so that a change of leaders moves no address.
  package let sublease: TimeSpan

  /// How long a new leader hears reports before it gives anything away: every follower sends one as
  /// soon as it knows the leader.
  let gathering: TimeSpan

  /// - Parameter electionMost: the longest election timeout.
  package init(electionMost: TimeSpan, heartbeat: TimeSpan) {
    sublease = electionMost * 3
    gathering = heartbeat * 2
  }

  /// How often a node asks.
  package var interval: TimeSpan { sublease / 8 }
  /// A node that was silent for so long is no candidate, and its addresses are given away as soon
  /// as they are free.
  var silence: TimeSpan { sublease / 2 }
  /// How long a proposal waits for its outcome before it is repeated.
  var patience: TimeSpan { interval * 2 }
}
