internal import Determinism
internal import RaftTypes

// Detects a member whose committed entries the leader lacks. Raft rules that out, unless the voters
// lose a committed entry: they may discard it as a torn write while a learner is absent, or their
// disks may lose it without a trace (decision 25).
extension RaftNode {
  /// Reports a fork if the append contradicts a committed entry. Logs that match at an index match
  /// before it, so one comparison suffices.
  mutating func detectFork(_ append: Append) -> Bool {
    guard append.previous.index <= commit else { return false }
    let shared = append.entries.prefix(commit.distance(from: append.previous.index))
    return detectFork(at: shared.last?.position ?? append.previous)
  }

  /// Reports a fork if `position`, from the leader's log, contradicts a committed entry.
  mutating func detectFork(at position: LogPosition) -> Bool {
    guard position.index <= commit else { return false }
    // A compacted entry's term is unknown, but cannot exceed that of the log's base.
    let differs = log.term(at: position.index).map { $0 != position.term }
    guard differs ?? (position.term > log.base.term) else { return false }
    isForked = true
    effects.fork = min(position.index, effects.fork ?? position.index)
    return true
  }

  /// Handles a follower that acknowledged an entry that this leader lacks. Sends the next append
  /// from that index, or from the end of this log if it is shorter, so that the follower detects
  /// the conflict. An append from before the fork would succeed and reveal nothing.
  mutating func probeFork(of peer: NodeID, at acknowledged: LogPosition) {
    let index = min(acknowledged.index, log.last.index)
    role.leadership?.progress.update(peer) { progress in
      let next = max(index, progress.match).next
      if case .probing(let probing) = progress.flow, probing.next == next { return }
      progress.flow = .probing(Progress.ProbeState(next: next, sentAt: nil))
    }
  }
}
