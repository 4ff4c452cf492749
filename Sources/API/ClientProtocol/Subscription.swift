/// A streaming or long-running call that either side can end. Like `ClientCallPort`, it is confined
/// to the server's event loop.
package protocol Subscription: AnyObject {
  /// Requests the next update. `SubscriptionConsumer.receive` is called exactly once, possibly
  /// before this method returns, unless `cancel` is called first. Between requests the port stores
  /// only the subscriber's position; missed events are read from history.
  func next()
  /// Requests a progress notification as soon as the subscriber has caught up.
  func requestProgress()
  /// Ends the subscription. The subscriber receives nothing afterward.
  func cancel()
}

extension Subscription {
  /// Does nothing by default, for subscriptions without progress notifications.
  package func requestProgress() {}
}

/// The consumer of a `Subscription`.
package protocol SubscriptionConsumer: AnyObject {
  func receive(_ update: WatchUpdate)
}

/// The item delivered to a subscriber in response to `Subscription.next()`.
package enum WatchUpdate: Hashable, Sendable {
  case reply(ClientReply)
  /// The subscription has ended.
  /// - Parameter reason: Nil if it ended normally.
  case end(_ reason: ClientError?)
}

extension ClientCallPort {
  /// By default, returns a subscription that fails at once. Implementations that support watches
  /// override this method.
  package func subscribe(
    _ call: ClientCall, for subscriber: any SubscriptionConsumer
  ) -> any Subscription { UnavailableSubscription(for: subscriber) }
}

/// A subscription that fails with a retryable error on the first `next()`.
private final class UnavailableSubscription: Subscription {
  private var subscriber: (any SubscriptionConsumer)?

  init(for subscriber: any SubscriptionConsumer) { self.subscriber = subscriber }

  func next() {
    let subscriber = subscriber
    self.subscriber = nil
    subscriber?.receive(
      .end(
        ClientError(
          .starting, "this node cannot serve the stream now; use another node, or retry later",
          outcome: .notApplied, retryable: true)))
  }

  func cancel() { subscriber = nil }
}
