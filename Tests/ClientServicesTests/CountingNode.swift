import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import KeyValueStore
import RaftTypes

/// Serves a dispatcher asynchronously from a store, on simulated time, and counts the work.
final class CountingNode: ClientCallPort, TimeAndRandomSource {
  private final class Watch: Subscription {
    let call: ClientCall
    var subscriber: (any SubscriptionConsumer)?
    var position: WatchPosition?
    var hasDemand = false

    init(_ call: ClientCall, _ subscriber: any SubscriptionConsumer) {
      (self.call, self.subscriber) = (call, subscriber)
    }

    func next() { hasDemand = true }
    func cancel() { subscriber = nil }
    func end(_ error: ClientError?) { subscriber.take()?.receive(.end(error)) }
  }

  private(set) var store = Store()
  private(set) var now = Instant(nanoseconds: 0)
  /// The calls and watches served, plus the keys and events in their replies.
  var work = 0
  /// While set, every call fails with this error.
  var failure: ClientError?
  private(set) var renewed: [LeaseID] = []
  let leader: NodeID? = NodeID(1)
  private var calls: [() -> Void] = []
  private var watches: [Watch] = []
  private var timers: [Int: (due: Instant, body: () -> Void)] = [:]
  private var lastTimer = 0

  init() {
    let position = LogPosition(term: Term(1), index: LogIndex(1))
    _ = store.apply(Entry(position: position, logTime: .zero, payload: .level(.newest)))
  }

  var header: ReplyHeader {
    ReplyHeader(node: NodeID(1), term: Term(1), index: store.appliedIndex, revision: store.revision)
  }

  var isIdle: Bool { timers.isEmpty && watches.allSatisfy { $0.subscriber == nil } }

  func apply(_ operation: Command.Operation) {
    let command = Command(operation, caller: .cluster).encoded()
    _ = store.apply(command[...], at: store.appliedIndex.next, time: .zero)
  }

  func endWatches(_ error: ClientError) { for watch in watches { watch.end(error) } }

  func advance(_ span: TimeSpan = .zero) {
    let end = now + span
    while true {
      repeat { step() } while !calls.isEmpty
      guard let due = timers.values.map(\.due).min(), due <= end else { break }
      now = due
      for id in timers.filter({ $0.value.due == due }).keys.sorted() {
        timers.removeValue(forKey: id)?.body()
      }
    }
    now = end
  }

  /// Serves the pending calls, and then the watches.
  func step() {
    let batch = calls
    calls = []
    for call in batch { call() }
    watches.removeAll { $0.subscriber == nil }
    for watch in watches where watch.hasDemand { serve(watch) }
  }

  private func serve(_ watch: Watch) {
    if let denial = store.rejection(of: watch.call.request, by: watch.call.caller) {
      return watch.end(ClientError(denial))
    }
    guard case .watch(let query) = watch.call.request, let from = query.from else { return }
    let position = watch.position ?? WatchPosition(Revision(from.number - 1))
    guard position.revision < store.revision, let page = try? store.changes(after: position, query)
    else { return }
    watch.position = page.end
    guard !page.revisions.isEmpty else { return }
    work += page.revisions.reduce(0) { $0 + $1.events.count }
    watch.hasDemand = false
    watch.subscriber?.receive(.reply(ClientReply(header: header, body: .changes(page.revisions))))
  }

  private func serve(_ call: ClientCall) -> ClientReply.Body {
    if let failure { return .failed(failure) }
    if let denial = store.rejection(of: call.request, by: call.caller) {
      return .failed(ClientError(denial))
    }
    if case .read(let query, _) = call.request, let page = try? store.read(query) {
      work += page.items.count
      return .range(page)
    }
    guard case .write(let bytes) = call.request else { return .progress(store.revision) }
    let command = call.caller.map { Command.signed(bytes, by: $0) } ?? bytes
    let result = store.apply(command, at: store.appliedIndex.next, time: .zero)
    if case .transaction(let transaction) = result.outcome {
      for case .range(let page) in transaction.steps { work += page.items.count }
    }
    if case .renewed = result.outcome,
      case .lease(.renew(let leases))? = try? Command(decoding: bytes).operation
    {
      renewed += leases
    }
    return .written(result)
  }

  func submit(_ call: ClientCall, from receiver: any ClientReplyReceiver, tag: UInt64) {
    work += 1
    calls.append { [self] in
      let body = serve(call)
      receiver.deliver(ClientReply(header: header, body: body), tag: tag)
    }
  }

  func subscribe(_ call: ClientCall, for subscriber: any SubscriptionConsumer) -> any Subscription {
    work += 1
    let watch = Watch(call, subscriber)
    watches.append(watch)
    if call.timeoutMilliseconds < .max {
      _ = schedule(after: .milliseconds(UInt64(call.timeoutMilliseconds))) { watch.end(nil) }
    }
    return watch
  }

  func schedule(after delay: TimeSpan, _ body: @escaping () -> Void) -> () -> Void {
    lastTimer += 1
    timers[lastTimer] = (now + delay, body)
    return { [id = lastTimer] in self.timers[id] = nil }
  }

  func randomNumber() -> UInt64 { 0 }
}
