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
  // A record whose pointer to its previous version is waiting to be cleared. `@unchecked Sendable`
  // is safe because only the store clears the pointer, and only after no view can read it.
  private struct VersionPendingRemoval: @unchecked Sendable {
    let record: VersionRecord
  }

  private struct RetiredReclamationEpoch {
    /// Views created in this reclamation epoch or an earlier one may still read the versions in
    /// `pending`.
    var epoch: ReclamationEpoch
    var pending = ChunkedQueue<VersionPendingRemoval?>()
  }

  // Past memory reclamation epochs that still have versions to free, oldest first. When an epoch
  // ends, it is merged with the preceding one if that one is not the oldest and no view references
  // it. The array therefore has at most two more elements than there are views.
  private var retired: [RetiredReclamationEpoch] = []
  // The versions dropped during the current reclamation epoch and not yet freed. Completed items
  // are set to nil to release their records.
  private var pending = ChunkedQueue<VersionPendingRemoval?>()

  /// The number of versions waiting to be unlinked.
  var count: Int { retired.reduce(pending.count) { $0 + $1.pending.count } }

  var hasPending: Bool { !retired.isEmpty || !pending.isEmpty }

  /// Schedules the previous version of `record` to be unlinked and freed. Views created from now on
  /// cannot read that version.
  mutating func append(_ record: VersionRecord) {
    pending.append(VersionPendingRemoval(record: record))
  }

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

  // Sets aside the versions in `pending`, so that they are freed only after all views that exist
  // now have been released.
  private mutating func deferPending(for epoch: inout ReclamationEpoch) {
    if !isKnownUniquelyReferenced(&epoch) {
      if retired.count > 1, isKnownUniquelyReferenced(&retired[retired.count - 1].epoch) {
        retired[retired.count - 1].epoch = epoch
      } else {
        retired.append(RetiredReclamationEpoch(epoch: epoch))
      }
      epoch = ReclamationEpoch()
    }
    guard let last = retired.indices.last else { return }
    for unlink in pending { retired[last].pending.append(unlink) }
    pending = ChunkedQueue()
  }

  private static func reclaim(
    _ pending: inout ChunkedQueue<VersionPendingRemoval?>, _ budget: inout Int
  ) {
    while budget > 0, let unlink = pending.first ?? nil {
      _ = unlink.record.takeSuperseded()
      pending[0] = nil
      pending.removeFirst()
      pending.letGo(1)
      budget -= 1
    }
  }
}
