package import RaftTypes

/// How an interface reaches the node. It lives on the event loop of the interface; every call comes
/// from there and returns at once.
package protocol CallPort: AnyObject {
  /// Takes a request. Exactly one `deliver` follows for it, at any later moment on the event loop
  /// or before this returns; answers may come in any order.
  func submit(_ call: ClientCall, from receiver: any ReplyReceiver, tag: UInt64)
  /// Takes a call whose answer goes on, or is waited for. The subscriber hears nothing before it
  /// asks for the first reply.
  func subscribe(_ call: ClientCall, for subscriber: any Subscriber) -> any Subscription
  /// The node's present term, index and revision, for the headers of answers that the interface
  /// gives by itself.
  var stamp: ReplyStamp { get }

  /// Nil while the node knows none.
  var leader: NodeID? { get }
}

/// The receiver of an answer. The port holds it until then; it may not need the answer any more.
package protocol ReplyReceiver: AnyObject {
  /// - Parameter tag: as given to `submit`.
  func deliver(_ reply: ClientReply, tag: UInt64)
}
