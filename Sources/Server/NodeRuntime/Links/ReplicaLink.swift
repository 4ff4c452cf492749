package import ClientProtocol
package import NIOCore
package import RaftTypes
internal import Replica

/// An I/O thread's connection to the replica thread. Messages travel in batches, and keep their
/// order in each direction. Confined to the I/O thread's event loop.
package final class ReplicaLink: ClientCallPort {
  package let loop: any EventLoop
  private let port: ReplicaPort
  private let responses: LoopMailbox<LinkMailboxes.Response>
  private let requests: BatchingSender<LinkMailboxes.Request>
  private let events: WatchEventBacklog
  private let calls: CallBacklog
  private var channel: (any Channel)?
  /// The completions of `perform`. They stay here, so that no other thread releases them.
  private var completions: [UInt64: (any Sendable) -> Void] = [:]
  private var nextCompletion: UInt64 = 0
  private var isClosed = false

  package init(_ mailboxes: LinkMailboxes, on loop: any EventLoop) {
    self.loop = loop
    port = ReplicaPort(node: mailboxes.node)
    responses = mailboxes.responses
    events = mailboxes.events
    calls = mailboxes.calls
    requests = BatchingSender(to: mailboxes.requests, on: loop)
    port.send = { [requests] in requests.send(.input($0)) }
  }

  /// Starts receiving, beginning with what the router has sent so far.
  package func open() -> EventLoopFuture<Void> {
    responses.open(on: loop, receive).assumeIsolated().map { self.channel = $0 }.nonisolated()
  }

  /// Stops receiving, and drops everything that waits for the replica thread.
  package func close() {
    isClosed = true
    channel.take()?.close(promise: nil)
    port.abandonAll()
    completions = [:]
  }

  /// Never older than a delivered reply. On an idle link, the index and revision lag by up to
  /// `ReplicaLinkRouter.headerDelay`.
  package var header: ReplyHeader { port.header }
  package var leader: NodeID? { port.leader }
  package var isReplayingLog: Bool { port.isReplayingLog }

  package func submit(_ call: ClientCall, from receiver: any ClientReplyReceiver, tag: UInt64) {
    if calls.admit(call) { return port.submit(call, from: receiver, tag: tag) }
    // Deferred, so that a receiver that submits its next call does not recurse.
    loop.assumeIsolated().execute { [self] in
      guard !isClosed else { return }
      receiver.deliver(ClientReply(header: header, body: .failed(CallBacklog.rejection)), tag: tag)
    }
  }

  package func subscribe(_ call: ClientCall, for subscriber: any SubscriptionConsumer)
    -> any Subscription
  {
    if calls.admit(call) { return port.subscribe(call, for: subscriber) }
    let rejected = RejectedSubscription()
    loop.assumeIsolated().execute { [self] in
      if !isClosed, !rejected.isCanceled { subscriber.receive(.end(CallBacklog.rejection)) }
    }
    return rejected
  }

  private final class RejectedSubscription: Subscription {
    private(set) var isCanceled = false

    func next() {}
    func cancel() { isCanceled = true }
  }

  /// Runs `task` on the replica thread, in order with this link's requests.
  package func execute(_ task: @escaping @Sendable () -> Void) {
    requests.send(.work { _ in task() })
  }

  /// Runs `work` on the replica thread, where it must call `finish` once, and then `completion` on
  /// this thread.
  package func perform<Value: Sendable>(
    _ work: @escaping @Sendable (_ finish: @escaping (Value) -> Void) -> Void,
    _ completion: @escaping (Value) -> Void
  ) {
    guard !isClosed else { return }
    let tag = nextCompletion
    nextCompletion += 1
    completions[tag] = { if let result = $0 as? WorkResult<Value> { completion(result.value) } }
    requests.send(.work { respond in work { respond(.result(WorkResult(value: $0), tag: tag)) } })
  }

  /// Keeps a cast from unwrapping an optional value.
  private struct WorkResult<Value: Sendable>: Sendable { let value: Value }

  private func receive(_ batch: [LinkMailboxes.Response]) {
    for response in batch where !isClosed {
      switch response {
      case .status(let status):
        port.update(status.header, leader: status.leader, isReplayingLog: status.isReplayingLog)
      case .reply(let reply): port.receive(reply)
      case .notification(let notification):
        events.remove(notification.body)
        port.receive(notification)
      case .result(let value, let tag): completions.removeValue(forKey: tag)?(value)
      case .task(let task): task()
      case .barrier(let task):
        task()
        requests.send(.barrierPassed)
      }
    }
  }
}
