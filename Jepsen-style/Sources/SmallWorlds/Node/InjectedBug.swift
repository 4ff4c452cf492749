/// A deliberate bug, injected by altering the Raft core's inputs or outputs, to verify that the
/// model checker detects it.
package enum InjectedBug: String, CaseIterable, Sendable {
  /// Messages are sent before the hard state that they depend on is durable (pitfall 2).
  case voteBeforeBallot
  /// A log write is reported as durable as soon as it starts (pitfall 4).
  case acknowledgeBeforeSync
  /// Synced hard state is lost in a crash (pitfall 68).
  case lostBallot
  /// A node restarts with an empty disk but keeps its identity (pitfall 3).
  case emptyDisk
  /// Votes are granted even if the candidate's log is out of date (pitfall 9).
  case blindVote
}
