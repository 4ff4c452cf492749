internal import Determinism
internal import KeyValueStore
internal import RaftCore
internal import RaftTypes

/// A node's applied state and the log after it: all that it needs besides its hard state.
package struct StateImage: Hashable, Sendable {
  /// Nil if nothing has been applied.
  let snapshot: SnapshotDescriptor?
  let view: StoreView
  /// The log entries after `snapshot`. Nil if any is not in memory, as soon after a start.
  let entries: [Entry]?
  /// How many snapshots had been registered with the log when this image was requested. A later
  /// registration makes the image outdated. Nil at shutdown.
  let adoptions: Int?

  /// Nil while the state is corrupt.
  /// - Parameter backlog: The next entries to apply, which the log may have dropped from memory.
  init?(_ node: ReplicaState, backlog: ArraySlice<Entry>, adoptions: Int?) {
    let (applied, log) = (node.store.appliedIndex, node.core.log)
    guard node.core.isStateValid else { return nil }
    snapshot = log.term(at: applied).flatMap {
      applied > .zero
        ? node.snapshot(at: LogPosition(term: $0, index: applied), node.store.appliedTime)?.0 : nil
    }
    guard snapshot != nil || applied == .zero else { return nil }
    var entries = backlog.first?.index == applied.next ? Array(backlog) : []
    while applied + entries.count < log.last.index {
      guard case .entry(let entry)? = log.slot(at: applied.next + entries.count) else { break }
      entries.append(entry)
    }
    self.entries = applied + entries.count < log.last.index ? nil : entries
    (view, self.adoptions) = (node.store.view(), adoptions)
  }

  package static func == (a: Self, b: Self) -> Bool {
    a.snapshot == b.snapshot && a.entries == b.entries
  }

  package func hash(into hasher: inout Hasher) { hasher.combine(snapshot) }
}
