internal import ClientProtocol
internal import Synchronization

/// Bounds the calls and new watches in all mailboxes of a node. The APIs' budgets stop counting one
/// when its client cancels it, and the replica's limits apply only once it has arrived.
final class CallBacklog: Sendable {
  static let rejection = ClientError(
    .overloaded, "too many requests are queued on this node; use another node, or retry later",
    outcome: .notApplied, retryable: true)

  private let bytes = Atomic(0)

  /// Counts `call`, unless the backlog is full.
  func admit(_ call: ClientCall) -> Bool {
    guard bytes.load(ordering: .relaxed) < Limits.callBacklogBytes else { return false }
    bytes.add(Self.size(of: call), ordering: .relaxed)
    return true
  }

  func remove(bytes count: Int) { bytes.subtract(count, ordering: .relaxed) }

  static func size(of call: ClientCall) -> Int {
    let payload =
      switch call.request {
      case .write(let command): command.count
      case .read(let query, _), .awaitChange(let query, _): size(of: query.range)
      case .watch(let query): size(of: query.range)
      case .examine(.keys(let keys), _): keys.reduce(0) { $0 + $1.count }
      case _: 0
      }
    return Limits.queuedCallOverhead + payload
  }

  private static func size(of range: KeyRange) -> Int {
    guard case .before(let end) = range.end else { return range.start.count }
    return range.start.count + end.count
  }
}
