internal import Determinism

/// A token for epoch-based memory reclamation. Each view retains the epoch in which it was created,
/// so the reference count shows whether any such view is alive.
final class ReclamationEpoch: Sendable {}

/// Frees compacted versions by unlinking them from their version chains, using epoch-based
/// reclamation.
///
/// A view shares records with the store. It never reads versions dropped before its creation
/// (`StoreView.predecessor`), but may read those dropped later. A version is therefore unlinked
/// only when no view remains from the epoch in which it was dropped, or from an earlier one. This
/// is node-local and does not affect replicated state.
struct VersionReclaimer: Sendable {
  // `@unchecked Sendable` is safe: only the store clears the link, once no view can read it.
  private struct PendingUnlink: @unchecked Sendable {
    let record: VersionRecord
  }

  private struct RetiredEpoch {
    /// Views created in this reclamation epoch or an earlier one may still read the versions in
    /// `pending`.
    var epoch: ReclamationEpoch
    var pending = ChunkedQueue<PendingUnlink?>()
  }

  // Past reclamation epochs with versions still to be freed, oldest first. An epoch that no view
  // references is merged with the next one when that retires, so the count exceeds the number of
  // views by at most two.
  private var retired: [RetiredEpoch] = []
  // The versions dropped during the current reclamation epoch and not yet freed. Completed items
  // are set to nil to release their records.
  private var pending = ChunkedQueue<PendingUnlink?>()

  /// The number of versions waiting to be unlinked.
  var count: Int { retired.reduce(pending.count) { $0 + $1.pending.count } }

  var hasPending: Bool { !retired.isEmpty || !pending.isEmpty }

  /// Schedules unlinking the version that `record` superseded, which new views can no longer read.
  mutating func append(_ record: VersionRecord) { pending.append(PendingUnlink(record: record)) }

  /// Frees at most `limit` compacted versions that no view can read any more.
  ///
  /// - Parameter epoch: the current reclamation epoch. Replaced by a new one if views retain it.
  mutating func reclaim(_ epoch: inout ReclamationEpoch, limit: Int) {
    if !pending.isEmpty { deferPending(for: &epoch) }
    var budget = limit
    while !retired.isEmpty, isKnownUniquelyReferenced(&retired[0].epoch) {
      Self.reclaim(&retired[0].pending, &budget)
      guard retired[0].pending.isEmpty else { return }
      retired.removeFirst()
    }
    Self.reclaim(&pending, &budget)
  }

  // Defers the pending unlinks until all existing views are released.
  private mutating func deferPending(for epoch: inout ReclamationEpoch) {
    if !isKnownUniquelyReferenced(&epoch) {
      if retired.count > 1, isKnownUniquelyReferenced(&retired[retired.count - 1].epoch) {
        retired[retired.count - 1].epoch = epoch
      } else {
        retired.append(RetiredEpoch(epoch: epoch))
      }
      epoch = ReclamationEpoch()
    }
    guard let last = retired.indices.last else { return }
    for unlink in pending { retired[last].pending.append(unlink) }
    pending = ChunkedQueue()
  }

  private static func reclaim(_ pending: inout ChunkedQueue<PendingUnlink?>, _ budget: inout Int) {
    while budget > 0, let unlink = pending.first ?? nil {
      _ = unlink.record.takeSuperseded()
      pending[0] = nil
      pending.removeFirst()
      pending.letGo(1)
      budget -= 1
    }
  }
}
