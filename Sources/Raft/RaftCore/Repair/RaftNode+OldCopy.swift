internal import Determinism
internal import RaftTypes

// A disk that went backwards: an old copy of its directory was put back, or it forgot what it had
// synced (pitfall 71). It may have acknowledged entries that a quorum counted, and given votes that
// nobody remembers. So it must decide nothing under its name any more: it is another disk, which
// the leader takes in as a learner and makes a voter again (decision 20).
extension RaftNode {
  /// How a node finds out: a leader tells each follower no more of the commit index than that one
  /// acknowledged in this very term, and within a term a follower only adds to what matched. So a
  /// log that ends earlier has lost something. No late message can look like this: what the leader
  /// knew when it sent the heartbeat this disk held before.
  ///
  /// A disk that is not trusted yet promised nothing that could be missing: the heartbeat was meant
  /// for the one before it.
  mutating func compareWithPromises(_ heartbeat: Heartbeat) {
    guard mayVote, heartbeat.commit > log.last.index else { return }
    isOldCopy = true
    effects.oldCopy = OldCopy(acknowledged: heartbeat.commit, end: log.last.index)
  }

  /// A leader said that everything up to `index` is chosen, whether this node has it or not.
  ///
  /// Nobody can rightly lead without it, so this node helps nobody with a shorter log to power, nor
  /// itself. That matters only where the disks of a majority went backwards: then the cluster waits
  /// for whoever has the entries, instead of forgetting them.
  mutating func hearOfCommitted(_ index: LogIndex) { chosen = max(chosen, index) }
}
