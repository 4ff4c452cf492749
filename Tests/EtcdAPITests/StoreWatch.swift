import ClientProtocol
import KeyValueStore

/// A subscription served directly from the store, with the semantics of a real node's watch.
final class StoreWatch: Subscription {
  private let request: ClientRequest
  private unowned let port: SingleNodePort
  private let subscriber: any SubscriptionConsumer
  private var position: WatchPosition
  private var hasStarted = false
  private var hasDemand = false
  private var isProgressRequested = false

  init(_ request: ClientRequest, _ port: SingleNodePort, _ subscriber: any SubscriptionConsumer) {
    self.request = request
    self.port = port
    self.subscriber = subscriber
    switch request {
    case .watch(let query):
      position = WatchPosition(query.from.map { Revision($0.number - 1) } ?? port.store.revision)
    case .awaitChange(_, let after): position = WatchPosition(after)
    case _: position = WatchPosition(port.store.revision)
    }
  }

  func next() {
    hasDemand = true
    poll()
  }

  func requestProgress() {
    isProgressRequested = true
    poll()
  }

  func cancel() { port.remove(self) }

  func poll() {
    guard hasDemand else { return }
    do throws(StoreRejection) {
      switch request {
      case .watch(let query): try advance(query)
      case .awaitChange(let query, _):
        let page = try port.store.changes(after: position, WatchQuery(range: query.range))
        if !page.revisions.isEmpty { emit(.range(try port.store.read(query))) }
      case _: break
      }
    } catch {
      cancel()
      subscriber.receive(.end(ClientError(error)))
    }
  }

  private func advance(_ query: WatchQuery) throws(StoreRejection) {
    guard hasStarted else {
      guard position.revision.next >= port.store.oldestChange else {
        throw .compacted(oldest: port.store.oldestChange)
      }
      hasStarted = true
      return emit(.watching(from: position.revision))
    }
    if position.revision < port.store.revision || position.key != nil {
      let page = try port.store.changes(after: position, query)
      position = page.end
      if !page.revisions.isEmpty { return emit(.changes(page.revisions)) }
    }
    guard isProgressRequested, position.revision == port.store.revision else { return }
    isProgressRequested = false
    emit(.progress(position.revision))
  }

  private func emit(_ body: ClientReply.Body) {
    hasDemand = false
    subscriber.receive(.reply(ClientReply(header: port.header, body: body)))
  }
}
