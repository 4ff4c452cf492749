internal import Determinism
internal import RaftTypes

// Detects a rolled-back disk: an old copy of the data directory was restored, or synced writes were
// lost (pitfall 71). The node may have lost acknowledged entries and votes, so it must stop voting
// under its old incarnation. The leader readmits it as a learner with a new disk and then promotes
// it (decision 20).
extension RaftNode {
  /// A heartbeat's commit index never exceeds what the follower acknowledged in this term, and
  /// matched entries are never removed within a term. A shorter log has therefore lost entries. A
  /// delayed heartbeat cannot cause a false positive, because the acknowledgement preceded it.
  ///
  /// An unregistered disk is exempt, because the heartbeat refers to the previous disk.
  mutating func detectRollback(_ heartbeat: Heartbeat) {
    guard mayVote, heartbeat.commit > log.last.index else { return }
    isRolledBack = true
    effects.oldCopy = RolledBackDisk(acknowledged: heartbeat.commit, end: log.last.index)
  }

  /// Records that a leader reported `index` as committed, even if the local log is shorter.
  ///
  /// This node then neither votes for a shorter log nor campaigns with one. That matters only if a
  /// majority of disks rolled back: the cluster then waits for a node that has the entries instead
  /// of losing them.
  mutating func noteCommitted(_ index: LogIndex) { chosen = max(chosen, index) }
}
