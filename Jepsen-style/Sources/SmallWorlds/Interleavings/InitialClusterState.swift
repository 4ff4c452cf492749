/// The state in which model checking starts. A later state leaves more of the depth limit for
/// exploring failures.
public enum InitialClusterState: String, CaseIterable, Sendable {
  /// Three empty logs, no leader.
  case born
  /// Node 1 leads, and all logs are up to date.
  case led
  /// Node 1 is a former leader with an unreplicated entry. Node 2 leads, with its first entry only
  /// on its own disk (Raft paper, figure 8b).
  case contested
  /// Like `contested`, but node 1's entry is not yet durable.
  case unfinished
}
