internal import ClientProtocol
internal import Determinism
internal import KeyValueStore
internal import RaftTypes

/// Applies committed entries without blocking the event loop long enough to delay heartbeats.
///
/// Each step applies a bounded amount of work. An entry too large for one step is applied on
/// another thread to a copy of the store, which then replaces the original. Its changes are still
/// atomic, and the result is the same.
struct EntryApplier: Sendable {
  /// Committed entries not yet applied. The Raft core delivers no more until this is empty.
  private var backlog: ArraySlice<Entry> = []
  private var budget = EntryApplyBudget(0)
  /// The ID of the background job that is applying the first entry of `backlog`, if any.
  private var job: UInt64?
  private var jobs: UInt64 = 0

  var count: Int { backlog.count }
  var isEmpty: Bool { backlog.isEmpty }
  /// The committed entries to pass to `applyNext`, in order.
  var entries: ArraySlice<Entry> { backlog }
  var isReady: Bool { job == nil && !budget.isExhausted }

  /// When to continue applying the backlog. The 100 µs delay lets the event loop serve its sockets
  /// in between.
  func nextDeadline(after now: Instant) -> Instant {
    job == nil && !backlog.isEmpty ? now + .microseconds(100) : .distantFuture
  }

  mutating func beginStep(work: Int) { budget = EntryApplyBudget(work) }

  mutating func append(_ entries: [Entry]) {
    if backlog.isEmpty { backlog = entries[...] } else { backlog += entries }
  }

  /// Applies the first entry of the backlog, or starts a background job if the entry exceeds the
  /// work budget.
  mutating func applyNext(_ entry: Entry, _ node: inout ReplicaState)
    -> EntryApplyBudget.ApplyResult
  {
    let outcome = node.store.apply(entry, within: &budget)
    if case .applied = outcome {
      removeFirst()
    } else {
      jobs += 1
      job = jobs
      node.offload(.apply(entry, StoreDeallocationHandoff(node.store), job: jobs))
    }
    return outcome
  }

  /// Installs the store that a background job produced.
  /// - Returns: The applied entry, or nil if the job was discarded in the meantime.
  mutating func finish(job: UInt64, _ store: Store, _ node: inout ReplicaState) -> Entry? {
    guard job == self.job, let entry = backlog.first else { return nil }
    self.job = nil
    removeFirst()
    node.replaceStore(with: store)
    return entry
  }

  /// Drops the committed entries that are waiting to be applied, because the store is corrupt or
  /// has been replaced.
  mutating func discard() { (backlog, job) = ([], nil) }

  private mutating func removeFirst() {
    if backlog.count == 1 { backlog = [] } else { backlog = backlog[(backlog.startIndex + 1)...] }
  }
}

/// Passes ownership of a store to a background job, so that the event loop never drops the last
/// reference and blocks on freeing it.
///
/// `@unchecked Sendable` is safe because only that job accesses the box after it is created.
package final class StoreDeallocationHandoff: @unchecked Sendable {
  private var store: Store?

  init(_ store: Store) { self.store = store }

  func take() -> Store? { store.take() }
}

extension ReplicaState {
  mutating func offload(
    _ work: BackgroundKVStoreJob.StoreOperation, until deadline: Instant = .distantFuture
  ) {
    effects.scans.append(
      BackgroundKVStoreJob(work: work, view: store.view(), header: header, deadline: deadline))
  }

  /// Replaces the store. If the old store is large, it is freed on another thread to avoid blocking
  /// the event loop.
  mutating func replaceStore(with new: Store) {
    let statistics = store.statistics
    let isLarge = statistics.keys + statistics.historyRecords > settings.limits.workPerStep
    let old = isLarge ? StoreDeallocationHandoff(store) : nil
    store = new
    if let old { offload(.free(old)) }
  }
}
