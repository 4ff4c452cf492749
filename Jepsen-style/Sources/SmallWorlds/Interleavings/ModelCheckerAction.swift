internal import RaftTypes

/// An action that the model checker can apply to one node.
enum ModelCheckerAction: Hashable {
  /// Delivers the message with this ID.
  case deliver(UInt32)
  /// Delivers a duplicate, leaving the message in flight.
  case deliverCopy(UInt32)
  /// Advances the node's clock to its next deadline, which triggers a pre-vote or a heartbeat.
  case expire
  /// Ends the period in which a follower refuses to vote after hearing from a leader, by advancing
  /// its clock to just before its election deadline. On a leader, advances the clock by the minimum
  /// election timeout.
  case expireVotePromise
  /// A client sends a write. Only enabled on leaders.
  case propose
  /// The oldest pending hard state write becomes durable.
  case saveHardState
  /// The oldest pending log write becomes durable.
  case saveLog
  /// The node crashes and recovers from its durable state.
  case restart

  /// The action packed into 32 bits. The top four bits hold the kind of action, and the remaining
  /// bits hold the message ID.
  var code: UInt32 {
    switch self {
    case .deliver(let message): message
    case .deliverCopy(let message): 1 << 28 | message
    case .expire: 2 << 28
    case .expireVotePromise: 3 << 28
    case .propose: 4 << 28
    case .saveHardState: 5 << 28
    case .saveLog: 6 << 28
    case .restart: 7 << 28
    }
  }
}
