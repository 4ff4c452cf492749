package import RaftTypes

/// How the services reach a replica: by `Sendable` messages, so the replica may be on another
/// thread.
///
/// A port belongs to one `Services`, and is called, and calls back, only where those run. No method
/// waits for the replica, and no caller may rely on when a response arrives.
package protocol CallPort: AnyObject {
  /// Exactly one `deliver` follows, possibly before this returns. Responses come in any order.
  func submit(_ call: ClientCall, from receiver: any ReplyReceiver, tag: UInt64)
  /// Opens a watch. The subscriber receives nothing before it requests the first event.
  func subscribe(_ call: ClientCall, for subscriber: any Subscriber) -> any Subscription
  /// The node's term, index and revision as last reported: at least those of its last response.
  var stamp: ReplyStamp { get }

  /// Nil while the node knows none.
  var leader: NodeID? { get }

  /// Whether the node's state may be older than one that it has served, as after a restart. A stale
  /// read waits until it is not.
  var isRewound: Bool { get }
}

extension CallPort {
  /// For a port without a state that outlives its process.
  package var isRewound: Bool { false }
}

/// The receiver of an answer. The port holds it until then; it may not need the answer any more.
package protocol ReplyReceiver: AnyObject {
  /// - Parameter tag: as given to `submit`.
  func deliver(_ reply: ClientReply, tag: UInt64)
}
