package import ClientProtocol
package import RaftTypes

/// Connects the services to a replica, by messages alone.
///
/// It lives with the services and shares no state with the replica: inputs go out through `send`,
/// and whoever runs the replica passes its responses to `receive`. Both are `Sendable`, so the two
/// sides may be on different threads.
package final class ReplicaPort: CallPort {
  private struct Pending {
    let receiver: any ReplyReceiver
    let tag: UInt64
  }

  package var send: (ReplicaInput) -> Void = { _ in }
  package private(set) var stamp: ReplyStamp
  package private(set) var leader: NodeID?
  package private(set) var isRewound = true
  private var pending = TagTable<Pending>()
  private var subscribers = TagTable<any Subscriber>()

  package init(node: NodeID) {
    stamp = ReplyStamp(node: node, term: .zero, index: .zero, revision: Revision(0))
  }

  /// Calls that have not been answered.
  package var callCount: Int { pending.count }
  package var subscriptionCount: Int { subscribers.count }

  /// See `CallPort`.
  package func submit(_ call: ClientCall, from receiver: any ReplyReceiver, tag: UInt64) {
    send(.call(call, tag: pending.add(Pending(receiver: receiver, tag: tag))))
  }

  /// See `CallPort`.
  package func subscribe(_ call: ClientCall, for subscriber: any Subscriber) -> any Subscription {
    let tag = subscribers.add(subscriber)
    send(.subscribe(call, tag: tag))
    return WatchHandle(tag, self)
  }

  /// Takes the replica's position after a step, before that step's responses.
  package func update(_ stamp: ReplyStamp, leader: NodeID?, isRewound: Bool) {
    (self.stamp, self.leader, self.isRewound) = (stamp, leader, isRewound)
  }

  /// Delivers the response to a call.
  package func receive(_ answer: Answer) {
    guard let waiting = pending.remove(answer.tag) else {
      preconditionFailure("ReplicaPort: a response to \(answer.tag), which is not pending")
    }
    waiting.receiver.deliver(answer.reply, tag: waiting.tag)
  }

  /// Delivers an event of a subscription, unless that has been cancelled meanwhile.
  package func receive(_ news: WatchNews) {
    switch news.body {
    case .reply: subscribers[news.tag]?.hear(news.body)
    case .end: subscribers.remove(news.tag)?.hear(news.body)
    }
  }

  /// The replica is gone. Drops the receivers, which may in turn refer to this port.
  package func abandonAll() { (pending, subscribers) = (TagTable(), TagTable()) }

  private final class WatchHandle: Subscription {
    private let tag: UInt64
    private weak var port: ReplicaPort?

    init(_ tag: UInt64, _ port: ReplicaPort) { (self.tag, self.port) = (tag, port) }

    func next() { port?.send(.wantsNews(tag: tag)) }

    func askProgress() { port?.send(.wantsProgress(tag: tag)) }

    func cancel() {
      guard let port, port.subscribers.remove(tag) != nil else { return }
      port.send(.unsubscribe(tag: tag))
    }
  }
}
