internal import ClientProtocol
internal import Synchronization

/// Counts the bytes of watch updates in a link's mailbox. The APIs' budgets apply only once an
/// update has arrived, so a busy I/O thread could otherwise accumulate a page for every watch.
final class WatchEventBacklog: Sendable {
  private let count = Atomic(0)

  var bytes: Int { count.load(ordering: .relaxed) }

  func add(_ update: WatchUpdate) { count.add(Self.size(of: update), ordering: .relaxed) }

  func remove(_ update: WatchUpdate) { count.subtract(Self.size(of: update), ordering: .relaxed) }

  private static func size(of update: WatchUpdate) -> Int {
    guard case .reply(let reply) = update else { return 0 }
    return switch reply.body {
    case .changes(let revisions): revisions.reduce(0) { $0 + $1.size }
    case .range(let range): range.items.reduce(0) { $0 + $1.key.count + $1.value.count }
    case _: 0
    }
  }
}
