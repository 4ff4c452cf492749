package import RaftTypes

/// The interface through which the API services submit client calls to a replica. Only `Sendable`
/// messages cross it, so the replica may run on another thread.
///
/// All calls and callbacks happen on the thread of the API services that own the port. No method
/// blocks on the replica, and callers must not rely on when a response arrives.
package protocol ClientCallPort: AnyObject {
  /// Submits a call. `receiver.deliver` is called exactly once, possibly before this method
  /// returns. Responses may arrive in any order.
  func submit(_ call: ClientCall, from receiver: any ClientReplyReceiver, tag: UInt64)
  /// Opens a watch. The subscriber receives nothing before it requests the first event.
  func subscribe(_ call: ClientCall, for subscriber: any SubscriptionConsumer) -> any Subscription
  /// The node's most recently reported term, applied index and revision. They are never older than
  /// those in the last reply delivered.
  var header: ReplyHeader { get }

  /// The current leader, or nil if unknown.
  var leader: NodeID? { get }

  /// Whether the node's applied state may be older than what clients have already read from it, for
  /// example while it replays its log after a restart. Reads with `.stale` consistency wait until
  /// this is false.
  var isReplayingLog: Bool { get }
}

extension ClientCallPort {
  /// Defaults to false, for implementations that have no log to replay.
  package var isReplayingLog: Bool { false }
}

/// Receives the reply to a submitted call. The port retains the receiver until delivery, even if
/// the reply is no longer needed.
package protocol ClientReplyReceiver: AnyObject {
  /// - Parameter tag: The tag that was passed to `submit`.
  func deliver(_ reply: ClientReply, tag: UInt64)
}
