internal import Determinism

/// A period between two cuts. Each view holds the era in which it was made, so the store can tell
/// whether a view of that era is left.
final class Era: Sendable {}

/// Cuts dropped versions off the chains of their keys, and so frees them.
///
/// A view shares its records with the store. It never reads versions that were dropped before it
/// was made (`StoreView.predecessor`), but may read those that were dropped later. So a version is
/// cut off when no view is left of the era in which it was dropped, or of any before. The state
/// does not depend on this: each node has other views.
struct Severance: Sendable {
  // Unchecked, but true: only the store cuts the link, once nobody else can read it.
  private struct Cut: @unchecked Sendable {
    let record: Record
  }

  private struct Past {
    /// Held by the views that may still read here, together with all earlier eras.
    var era: Era
    var cuts = ChunkedQueue<Cut?>()
  }

  // Oldest first. After the first one there are never two in a row whose era nobody holds, so there
  // are at most two more than views.
  private var past: [Past] = []
  // Cuts that wait for no older view. Nil for those that were made, as in `Garbage`.
  private var cuts = ChunkedQueue<Cut?>()

  /// Records whose chain is still to be cut.
  var count: Int { past.reduce(cuts.count) { $0 + $1.cuts.count } }

  var isWaiting: Bool { !past.isEmpty || !cuts.isEmpty }

  /// The version that `record` superseded was dropped: no view that is made from now on has it.
  mutating func append(_ record: Record) { cuts.append(Cut(record: record)) }

  /// Cuts off what nobody can read any more, at most `limit` versions.
  ///
  /// - Parameter era: the present era; replaced by a new one when views hold it.
  mutating func settle(_ era: inout Era, limit: Int) {
    if !cuts.isEmpty { wait(for: &era) }
    var left = limit
    while !past.isEmpty, isKnownUniquelyReferenced(&past[0].era) {
      Self.settle(&past[0].cuts, &left)
      guard past[0].cuts.isEmpty else { return }
      past.removeFirst()
    }
    Self.settle(&cuts, &left)
  }

  // What was dropped so far waits until the present views are gone.
  private mutating func wait(for era: inout Era) {
    if !isKnownUniquelyReferenced(&era) {
      if past.count > 1, isKnownUniquelyReferenced(&past[past.count - 1].era) {
        past[past.count - 1].era = era
      } else {
        past.append(Past(era: era))
      }
      era = Era()
    }
    guard let last = past.indices.last else { return }
    for cut in cuts { past[last].cuts.append(cut) }
    cuts = ChunkedQueue()
  }

  private static func settle(_ cuts: inout ChunkedQueue<Cut?>, _ left: inout Int) {
    while left > 0, let cut = cuts.first ?? nil {
      _ = cut.record.takeSuperseded()
      cuts[0] = nil
      cuts.removeFirst()
      cuts.letGo(1)
      left -= 1
    }
  }
}
