import BinaryCodec
import ClientProtocol
import KeyValueStore
import RaftTypes

@testable import HTTPAPI

/// Serves a fake node's calls from a real store at the newest feature level.
struct StoreBackend {
  private(set) var store = Store()

  init() {
    let level = Entry(
      position: LogPosition(term: Term(1), index: LogIndex(1)), logTime: .zero,
      payload: .level(.newest))
    _ = store.apply(level)
  }

  /// Replies to all pending calls, including those triggered by the replies.
  mutating func serve(_ http: EmbeddedHTTPConnection) {
    http.run()
    while let pending = http.node.pendingCalls.first {
      http.node.reply(serve(pending.call.request))
    }
    http.run()
  }

  /// Sends every open watch all of its events so far.
  mutating func notifyWaiters(_ http: EmbeddedHTTPConnection) {
    for subscription in http.node.subscriptions
    where subscription.demand > 0 && !subscription.isCancelled {
      guard case .watch(let query) = subscription.call.request, let from = query.from,
        let page = try? store.changes(after: WatchPosition(Revision(from.number - 1)), query),
        !page.revisions.isEmpty
      else { continue }
      let reply = ClientReply(header: http.node.header, body: .changes(page.revisions))
      subscription.emit(.reply(reply))
    }
    serve(http)
  }

  mutating func serve(_ request: ClientRequest) -> ClientReply.Body {
    do throws(StoreRejection) {
      switch request {
      case .write(let bytes):
        return .written(store.apply(bytes, at: store.appliedIndex.next, time: .zero))
      case .read(let query, _): return .range(try store.read(query))
      case .examine(.keys(let keys), _): return .found(.keys(try store.read(keys)))
      case .examine(.lease(let id, let key), _):
        guard let found = store.lease(id, keysAfter: key) else { throw .leaseNotFound(id) }
        return .found(found)
      case .examine(.leases(let after), _):
        let page = store.leases(after: after)
        return .found(.leases(page.leases, more: page.more))
      case .examine(.operation(let name, let ago), _):
        return .found(.operation(store.fate(of: name, sentAgo: ago)))
      default: return .failed(.badRequest)
      }
    } catch {
      return .failed(ClientError(error))
    }
  }
}
