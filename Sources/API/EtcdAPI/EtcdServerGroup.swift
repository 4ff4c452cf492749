internal import Synchronization

/// The budgets that the `EtcdServer`s of one node share, so that its limits do not depend on the
/// number of I/O threads.
package final class EtcdServerGroup: Sendable {
  /// The buffered bytes of incomplete requests, bounded by `Limits.partialRequestBytes`.
  let partialRequestBytes = Atomic(0)
  /// The unsent response bytes of all connections, compared against `Limits.nodeUnsentBytes`.
  let unsentBytes = Atomic(0)
  /// The calls that await a reply from the replica, compared against `Limits.inFlight`.
  let pendingCalls = Atomic(0)
  let calls = SemaphoreCapacity(Limits.runningBytes)
  let responses = SemaphoreCapacity(Limits.nodeResponseBytes)
  let documents = SemaphoreCapacity(Limits.nodeDocumentBytes)
  let events = SemaphoreCapacity(Limits.nodeEventBytes)

  package init() {}
}
