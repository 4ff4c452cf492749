internal import Determinism
internal import RaftTypes

// Detects a rolled-back disk: an old copy of the data directory was restored, or synced writes were
// lost (pitfall 71). The node may have lost acknowledged entries and votes, so it must stop voting
// under its old incarnation. The leader readmits it as a learner with a new disk and then promotes
// it (decision 20).
extension RaftNode {
  /// Reports a rolled-back disk if the heartbeat's commit index is past the end of the local log.
  /// The leader caps that index at what this follower acknowledged in the term, so a shorter log
  /// has lost acknowledged entries. This also holds for a delayed heartbeat, because matched
  /// entries are never removed within a term.
  ///
  /// A new disk that is not yet in the configuration is exempt, because the acknowledgements came
  /// from the previous disk.
  mutating func detectRollback(_ heartbeat: Heartbeat) {
    guard mayVote, heartbeat.commit > log.last.index else { return }
    isRolledBack = true
    effects.oldCopy = RolledBackDisk(acknowledged: heartbeat.commit, end: log.last.index)
  }

  /// Records that a leader reported `index` as committed, even if the local log is shorter.
  ///
  /// This node then refuses to vote for a candidate whose log ends before `index`, and does not
  /// campaign while its own log does. This matters only if a majority of the disks were rolled
  /// back. The cluster then waits for a node that still has the committed entries, instead of
  /// losing them.
  mutating func noteCommitted(_ index: LogIndex) { knownCommit = max(knownCommit, index) }
}
