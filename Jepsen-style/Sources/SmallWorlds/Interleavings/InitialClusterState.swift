/// The cluster state from which model checking starts. Starting after an election leaves more of
/// the search depth for exploring failures.
package enum InitialClusterState: String, CaseIterable, Sendable {
  /// Three empty logs, no leader.
  case born
  /// Node 1 leads, and all logs are up to date.
  case led
  /// Node 1 is a former leader with an unreplicated entry. Node 2 is the leader and has written the
  /// first entry of its term, but has not replicated it (Raft paper, figure 8b).
  case contested
  /// Node 2 leads, while node 1, the former leader, is still writing an unreplicated entry to its
  /// disk.
  case unfinished
}
