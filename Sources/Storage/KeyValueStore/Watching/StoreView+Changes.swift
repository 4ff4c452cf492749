public import BinaryCodec
public import ClientProtocol
internal import RaftTypes

/// Where a watch stands: everything up to here was told.
public struct WatchPosition: Hashable, Sendable {
  public let revision: Revision
  /// The last key of that revision that was told; nil: all of them were.
  public let key: Bytes?
  /// That of the key's change: see `Change.order`.
  var order: UInt16 = 0

  /// The first revision with changes that were not sent.
  var firstRevision: Revision { key == nil ? revision.next : revision }

  public init(_ revision: Revision, key: Bytes? = nil) {
    self.revision = revision
    self.key = key
  }
}

/// What follows a position, as far as it fits into one answer.
public struct ChangePage: Sendable {
  /// Ascending.
  public let revisions: [RevisionEvents]
  /// Where to go on.
  public let end: WatchPosition
  /// There may be more.
  public let isCut: Bool
}

extension StoreView {
  /// The oldest revision from which on every change is known.
  public var oldestChange: Revision {
    keepsLast && compacted > Revision(0) ? compacted : compacted.next
  }

  /// Whether what happened at the compacted revision itself is still known. The first level forgets
  /// its deletions.
  var keepsLast: Bool { level > .first }

  /// The changes of a range after a position, by revision and then by key.
  ///
  /// The work for one page is bounded, so a page may be empty although more follows.
  public func changes(
    after start: WatchPosition, _ query: WatchQuery, most: Int? = nil
  ) throws(StoreRefusal) -> ChangePage {
    let most = most ?? Limits.changesAtOnce
    guard start.firstRevision >= oldestChange else { throw .compacted(oldest: oldestChange) }
    let (found, searched) = query.range.withBounds { bounds in
      var search = ChangeSearch(self, query, bounds, after: start, most: most)
      return search.run()
    }
    return page(found, through: searched, query, most)
  }

  /// The changes of all keys from a revision on. Counting stops beyond `limit`.
  func changeCount(from revision: UInt64, limit: Int) -> Int {
    var count = index.count - index.firstPosition(from: revision)
    for deletion in deletions.since(revision - 1) {
      guard count <= limit else { break }
      count += deletion.keys.count
    }
    return count
  }

  private func page(
    _ found: [Change], through searched: Revision, _ query: WatchQuery, _ most: Int
  ) -> ChangePage {
    var revisions: [RevisionEvents] = []
    var events: [KeyEvent] = []
    var bytes = 0
    for (place, change) in found.enumerated() {
      let isFull = place == most || bytes >= Limits.pageBytes
      if let last = place > 0 ? found[place - 1] : nil, isFull || last.revision != change.revision {
        let isPart = last.revision == change.revision
        let revision = Revision(last.revision)
        revisions.append(RevisionEvents(revision: revision, events: events, isPart: isPart))
        events = []
        if isFull {
          var end = WatchPosition(revision, key: isPart ? Array(last.record.key)[...] : nil)
          if isPart { end.order = last.order }
          return ChangePage(revisions: revisions, end: end, isCut: true)
        }
      }
      let event = change.event(in: self, withPrevious: query.wantsPrevious)
      bytes += change.record.byteCount + (event.previous?.value.count ?? 0)
      events.append(event)
    }
    if let last = found.last {
      revisions.append(RevisionEvents(revision: Revision(last.revision), events: events))
    }
    return ChangePage(
      revisions: revisions, end: WatchPosition(searched), isCut: searched < revision)
  }
}

extension Store {
  /// See `StoreView.oldestChange`.
  public var oldestChange: Revision { contents.oldestChange }

  /// Whether all keys together have more than `limit` changes after a position.
  package func hasChanges(after start: WatchPosition, beyond limit: Int) -> Bool {
    contents.changeCount(from: start.firstRevision.number, limit: limit) > limit
  }

  /// The keys that were written or deleted after a revision, some of them more than once.
  /// - Returns: nil if there are more than `most`, or many were deleted at once.
  public mutating func changedKeys(after revision: Revision, most: Int) -> [Bytes]? {
    guard revision >= contents.compacted, contents.deletions.since(revision.number).isEmpty else {
      return nil
    }
    let positions = contents.index.firstPosition(from: revision.next.number)..<contents.index.count
    return positions.count <= most ? positions.map { Array(contents.index[$0].key)[...] } : nil
  }

  /// See `StoreView.changes`.
  public func changes(
    after start: WatchPosition, _ query: WatchQuery
  ) throws(StoreRefusal) -> ChangePage {
    try contents.changes(after: start, query)
  }
}
