internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftTypes

/// Applies committed entries without keeping the event loop from its heartbeats.
///
/// One step applies a bounded amount of work, and the rest waits for the next. An entry that is too
/// large for a step is applied on another thread, to a copy of the store that then replaces it. So
/// its changes become visible at once, and its result is the same either way.
struct Applier: Sendable {
  /// Committed and not applied. Consensus hands out no more until this is empty.
  private var backlog: ArraySlice<Entry> = []
  private var budget = WorkBudget(0)
  /// The number of the job that is applying the first entry on another thread.
  private var job: UInt64?
  private var jobs: UInt64 = 0

  var count: Int { backlog.count }
  var isEmpty: Bool { backlog.isEmpty }
  /// The entries that `applyNext` would apply, while `isReady`.
  var entries: ArraySlice<Entry> { backlog }
  var isReady: Bool { job == nil && !budget.isSpent }

  /// The pause lets the event loop serve its sockets.
  func nextDeadline(after now: Instant) -> Instant {
    job == nil && !backlog.isEmpty ? now + .microseconds(100) : .distantFuture
  }

  mutating func beginStep(work: Int) { budget = WorkBudget(work) }

  mutating func append(_ entries: [Entry]) {
    if backlog.isEmpty { backlog = entries[...] } else { backlog += entries }
  }

  /// Applies the first entry, or starts a job for it.
  mutating func applyNext(_ entry: Entry, _ node: inout ReplicaState) -> WorkBudget.Outcome {
    let outcome = node.store.apply(entry, within: &budget)
    if case .applied = outcome {
      removeFirst()
    } else {
      jobs += 1
      job = jobs
      node.offload(.apply(entry, StoreTransfer(node.store), job: jobs))
    }
    return outcome
  }

  /// Takes the store that a job has produced.
  /// - Returns: its entry; nil if the state has been given up meanwhile.
  mutating func finish(job: UInt64, _ store: Store, _ node: inout ReplicaState) -> Entry? {
    guard job == self.job, let entry = backlog.first else { return nil }
    self.job = nil
    removeFirst()
    node.replaceStore(with: store)
    return entry
  }

  /// The state is corrupt or has been replaced, so the entries no longer follow it.
  mutating func discard() { (backlog, job) = ([], nil) }

  private mutating func removeFirst() {
    if backlog.count == 1 { backlog = [] } else { backlog = backlog[(backlog.startIndex + 1)...] }
  }
}

/// Moves a store to another thread, so that the event loop keeps no reference that could turn out
/// to be the last.
///
/// Unchecked: after it is made, only the job that it belongs to touches it.
package final class StoreTransfer: @unchecked Sendable {
  private var store: Store?

  init(_ store: Store) { self.store = store }

  func take() -> Store? { store.take() }
}

extension ReplicaState {
  mutating func offload(_ work: Scan.Work, until deadline: Instant = .distantFuture) {
    effects.scans.append(Scan(work: work, view: store.view(), stamp: stamp, deadline: deadline))
  }

  /// A large store is freed on another thread.
  mutating func replaceStore(with new: Store) {
    let statistics = store.statistics
    let isLarge = statistics.keys + statistics.historyRecords > settings.limits.workAtOnce
    let old = isLarge ? StoreTransfer(store) : nil
    store = new
    if let old { offload(.free(old)) }
  }
}
