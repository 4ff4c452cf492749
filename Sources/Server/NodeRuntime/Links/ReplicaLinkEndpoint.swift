internal import ClientProtocol
internal import NIOCore
internal import Replica

/// The replica thread's end of one `ReplicaLink`: passes its requests to the node's port, and
/// returns the responses.
final class ReplicaLinkEndpoint: ClientReplyReceiver {
  let mailboxes: LinkMailboxes
  /// A status that the link has not received. It goes ahead of the next response.
  var unsentStatus: LinkMailboxes.Status?
  var onBarrierTaskAcknowledged: () -> Void = {}
  /// How many `executeAsBarrier` tasks this link's thread has run while another thread has not.
  private(set) var acknowledgedBarrierTasks = 0
  /// For each unfinished `executeAsBarrier` task, oldest first, the responses held until all I/O
  /// threads have run it.
  private var withheld = CircularBuffer<[LinkMailboxes.Response]>()
  private let port: any ClientCallPort
  private let responses: BatchingSender<LinkMailboxes.Response>
  private var subscriptions: [UInt64: any Subscription] = [:]
  private var channel: (any Channel)?

  init(to port: any ClientCallPort, calls: CallBacklog, on loop: any EventLoop) throws {
    self.port = port
    mailboxes = try LinkMailboxes(node: port.header.node, calls: calls)
    responses = BatchingSender(to: mailboxes.responses, on: loop)
  }

  func open(on loop: any EventLoop) -> EventLoopFuture<Void> {
    mailboxes.requests.open(on: loop, receive).assumeIsolated().map { self.channel = $0 }
      .nonisolated()
  }

  func close() {
    channel.take()?.close(promise: nil)
    subscriptions = [:]
  }

  func sendStatus() {
    if let status = unsentStatus.take() { enqueue(.status(status)) }
  }

  func send(_ response: consuming LinkMailboxes.Response) {
    sendStatus()
    enqueue(response)
  }

  func addBarrier(_ task: @escaping @Sendable () -> Void) {
    responses.send(.barrier(task))
    withheld.append([])
  }

  func liftBarrier() {
    acknowledgedBarrierTasks -= 1
    for response in withheld.removeFirst() { responses.send(response) }
  }

  private func enqueue(_ response: LinkMailboxes.Response) {
    guard !withheld.isEmpty else { return responses.send(response) }
    withheld.modify(withheld.index(before: withheld.endIndex)) { $0.append(response) }
  }

  func deliver(_ reply: ClientReply, tag: UInt64) {
    send(.reply(OutboundClientReply(tag: tag, reply: reply)))
  }

  private func receive(_ batch: [LinkMailboxes.Request]) {
    var callBytes = 0
    defer { mailboxes.calls.remove(bytes: callBytes) }
    for request in batch {
      switch request {
      case .input(.call(let call, let tag)):
        callBytes += CallBacklog.size(of: call)
        port.submit(call, from: self, tag: tag)
      case .input(.subscribe(let call, let tag)):
        callBytes += CallBacklog.size(of: call)
        subscriptions[tag] = port.subscribe(call, for: Subscriber(tag, of: self))
      case .input(.requestNext(let tag)): subscriptions[tag]?.next()
      case .input(.requestProgress(let tag)): subscriptions[tag]?.requestProgress()
      case .input(.unsubscribe(let tag)): subscriptions.removeValue(forKey: tag)?.cancel()
      case .input: preconditionFailure("ReplicaLinkEndpoint: an input that no port emits")
      case .barrierPassed:
        acknowledgedBarrierTasks += 1
        onBarrierTaskAcknowledged()
      case .work(let work): work { self.send($0) }
      }
    }
  }

  private final class Subscriber: SubscriptionConsumer {
    private let tag: UInt64
    private let endpoint: ReplicaLinkEndpoint

    init(_ tag: UInt64, of endpoint: ReplicaLinkEndpoint) {
      (self.tag, self.endpoint) = (tag, endpoint)
    }

    func receive(_ update: WatchUpdate) {
      if case .end = update { endpoint.subscriptions[tag] = nil }
      endpoint.mailboxes.events.add(update)
      endpoint.send(.notification(WatchNotification(tag: tag, body: update)))
    }
  }
}
