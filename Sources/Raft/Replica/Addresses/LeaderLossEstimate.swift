internal import Determinism
internal import RaftTypes

/// When the cluster last had a leader, for the address histories. On a leader, that is when its
/// predecessor was lost.
struct LeaderLossEstimate: Sendable {
  /// Nil if this node and all that it has heard from have restarted since.
  private(set) var time: Instant?
  /// The leader's own word outranks a follower's, which may have read an old message late.
  private var isFromLeader = false

  mutating func heardFromLeader(at now: Instant) { (time, isFromLeader) = (now, false) }

  mutating func steppedDown(at now: Instant) { (time, isFromLeader) = (now, true) }

  /// Adds what a voter knows, because this node may have been down or cut off for a while.
  mutating func add(_ vote: VoteReply, fromLeader: Bool, at now: Instant) {
    guard !isFromLeader else { return }
    let contact = now - vote.leaderSilence
    (time, isFromLeader) = (fromLeader ? contact : max(time ?? contact, contact), fromLeader)
  }
}
