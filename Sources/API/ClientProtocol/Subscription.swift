/// A call that may be answered more than once, or after a long time, and that either side can end.
/// On the server's event loop, as everything of a `CallPort`.
package protocol Subscription: AnyObject {
  /// The subscriber has room for the next reply. Exactly one `hear` follows, at any later moment on
  /// the event loop or before this returns, unless `cancel` comes first. Until then a port keeps no
  /// more for a subscriber than where it stands: what it misses is read from history.
  func next()
  /// The subscriber wants to hear how far it was told, as soon as that is everything up to now.
  func askProgress()
  /// Nobody listens any more; the subscriber hears nothing after this.
  func cancel()
}

extension Subscription {
  /// Of what has no progress.
  package func askProgress() {}
}

/// Whoever subscribed.
package protocol Subscriber: AnyObject {
  func hear(_ news: News)
}

/// What a subscriber hears when it has asked for the next reply.
package enum News: Hashable, Sendable {
  case reply(ClientReply)
  /// Nothing more follows.
  /// - Parameter reason: nil when all was said.
  case end(_ reason: ClientError?)
}

extension CallPort {
  /// Of a node whose calls are all answered at once.
  package func subscribe(
    _ call: ClientCall, for subscriber: any Subscriber
  ) -> any Subscription { NoSubscription(for: subscriber) }
}

/// Ends as soon as it is asked.
private final class NoSubscription: Subscription {
  private var subscriber: (any Subscriber)?

  init(for subscriber: any Subscriber) { self.subscriber = subscriber }

  func next() {
    let subscriber = subscriber
    self.subscriber = nil
    subscriber?.hear(
      .end(
        ClientError(
          .starting, "this node cannot serve the stream now; use another node, or retry later",
          outcome: .notApplied, retryable: true)))
  }

  func cancel() { subscriber = nil }
}
