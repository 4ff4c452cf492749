package import ClientProtocol
package import RaftTypes

/// Connects the API services to a replica by message passing.
///
/// The port shares no state with the replica. It emits inputs through `send`, and the replica's
/// driver passes responses to `receive`. Inputs and responses are `Sendable`, so the two sides may
/// run on different threads.
package final class ReplicaPort: ClientCallPort {
  private struct PendingCall {
    let receiver: any ClientReplyReceiver
    let tag: UInt64
  }

  package var send: (ReplicaInput) -> Void = { _ in }
  package private(set) var header: ReplyHeader
  package private(set) var leader: NodeID?
  package private(set) var isReplayingLog = true
  private var pending = GenerationalSlotMap<PendingCall>()
  private var subscribers = GenerationalSlotMap<any SubscriptionConsumer>()

  package init(node: NodeID) {
    header = ReplyHeader(node: node, term: .zero, index: .zero, revision: Revision(0))
  }

  /// The number of calls awaiting a response.
  package var callCount: Int { pending.count }
  package var subscriptionCount: Int { subscribers.count }

  package func submit(_ call: ClientCall, from receiver: any ClientReplyReceiver, tag: UInt64) {
    send(.call(call, tag: pending.add(PendingCall(receiver: receiver, tag: tag))))
  }

  package func subscribe(_ call: ClientCall, for subscriber: any SubscriptionConsumer)
    -> any Subscription
  {
    let tag = subscribers.add(subscriber)
    send(.subscribe(call, tag: tag))
    return WatchHandle(tag, self)
  }

  /// Updates the cached replica status. Call this after each `Replica.step`, before delivering the
  /// responses that the step produced.
  package func update(_ header: ReplyHeader, leader: NodeID?, isReplayingLog: Bool) {
    (self.header, self.leader, self.isReplayingLog) = (header, leader, isReplayingLog)
  }

  /// Delivers the response to a call.
  package func receive(_ response: OutboundClientReply) {
    guard let waiting = pending.remove(response.tag) else {
      preconditionFailure("ReplicaPort: a response to \(response.tag), which is not pending")
    }
    waiting.receiver.deliver(response.reply, tag: waiting.tag)
  }

  /// Delivers an event of a subscription, unless that has been cancelled meanwhile.
  package func receive(_ notification: WatchNotification) {
    switch notification.body {
    case .reply: subscribers[notification.tag]?.receive(notification.body)
    case .end: subscribers.remove(notification.tag)?.receive(notification.body)
    }
  }

  /// Drops all pending calls and subscribers after the replica has stopped, which breaks their
  /// reference cycles with this port.
  package func abandonAll() {
    (pending, subscribers) = (GenerationalSlotMap(), GenerationalSlotMap())
  }

  private final class WatchHandle: Subscription {
    private let tag: UInt64
    private weak var port: ReplicaPort?

    init(_ tag: UInt64, _ port: ReplicaPort) { (self.tag, self.port) = (tag, port) }

    func next() { port?.send(.requestNext(tag: tag)) }

    func requestProgress() { port?.send(.requestProgress(tag: tag)) }

    func cancel() {
      guard let port, port.subscribers.remove(tag) != nil else { return }
      port.send(.unsubscribe(tag: tag))
    }
  }
}
