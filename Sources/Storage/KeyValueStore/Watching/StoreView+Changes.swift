public import BinaryCodec
public import ClientProtocol
internal import RaftTypes

/// A watch's position in the event history. All events up to it have been sent.
public struct WatchPosition: Hashable, Sendable {
  public let revision: Revision
  /// The last key sent for `revision`, or nil if the whole revision was sent.
  public let key: Bytes?
  /// The position of the write to `key` within its transaction.
  var order: UInt16 = 0

  /// The first revision with changes that were not sent.
  var firstRevision: Revision { key == nil ? revision.next : revision }

  public init(_ revision: Revision, key: Bytes? = nil) {
    self.revision = revision
    self.key = key
  }
}

/// The events after a watch position that fit in one response.
public struct ChangePage: Sendable {
  /// The events, grouped by revision in ascending order.
  public let revisions: [RevisionEvents]
  /// The position from which to resume.
  public let end: WatchPosition
  /// Whether the page was truncated, so that more events may follow.
  public let isCut: Bool
}

extension StoreView {
  /// The oldest revision from which a watch can receive every change.
  public var oldestChange: Revision {
    let isWhole = keepsDeletesAtCompactedRevision && compacted != legacyCompaction?.revision
    return isWhole && compacted > Revision(0) ? compacted : compacted.next
  }

  /// Whether deletions at exactly the compacted revision are kept. Feature level 1 drops them.
  var keepsDeletesAtCompactedRevision: Bool { level > .first }

  /// Whether the values that `revision` deleted or replaced are compacted, even if not yet freed.
  /// As in etcd, that revision's watch events then have no previous value.
  func hidesPreviousValues(at revision: UInt64) -> Bool {
    level >= .completeCompaction && revision <= compacted.number
  }

  /// Returns one page of the changes in the query's key range after `start`, ordered by revision
  /// and then, by default, by key.
  ///
  /// The work per page is bounded, so a page may be empty even though more changes follow.
  public func changes(
    after start: WatchPosition, _ query: WatchQuery, most limit: Int? = nil
  ) throws(StoreRejection) -> ChangePage {
    let limit = limit ?? Limits.changesPerPage
    guard start.firstRevision >= oldestChange else { throw .compacted(oldest: oldestChange) }
    let (found, searched) = query.range.withBounds { bounds in
      var search = WatchEventFinder(self, query, bounds, after: start, limit: limit)
      return search.run()
    }
    return page(found, through: searched, query, limit)
  }

  /// The number of changes to any key at or after `revision`. Counting stops beyond `limit`.
  func changeCount(from revision: UInt64, limit: Int) -> Int {
    var count = index.count - index.firstPosition(from: revision)
    for deletion in deletions.since(revision - 1) {
      guard count <= limit else { break }
      count += deletion.keys.count
    }
    return count
  }

  private func page(
    _ found: [KeyChange], through searched: Revision, _ query: WatchQuery, _ limit: Int
  ) -> ChangePage {
    var revisions: [RevisionEvents] = []
    var events: [KeyEvent] = []
    var bytes = 0
    for (offset, change) in found.enumerated() {
      let isFull = offset == limit || bytes >= Limits.pageBytes
      if let last = offset > 0 ? found[offset - 1] : nil, isFull || last.revision != change.revision
      {
        let isPartial = last.revision == change.revision
        let revision = Revision(last.revision)
        revisions.append(RevisionEvents(revision: revision, events: events, isPart: isPartial))
        events = []
        if isFull {
          var end = WatchPosition(revision, key: isPartial ? Array(last.record.key)[...] : nil)
          if isPartial { end.order = last.order }
          return ChangePage(revisions: revisions, end: end, isCut: true)
        }
      }
      let withPrevious = query.wantsPrevious && !hidesPreviousValues(at: change.revision)
      let event = change.event(in: self, withPrevious: withPrevious)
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
  /// The oldest revision from which a watch can receive every change.
  public var oldestChange: Revision { contents.oldestChange }

  /// The number of changes to any key after `start`. Counting stops beyond `limit`.
  package func changeCount(after start: WatchPosition, limit: Int) -> Int {
    contents.changeCount(from: start.firstRevision.number, limit: limit)
  }

  /// The keys written or deleted after `revision`, possibly with duplicates.
  /// - Returns: nil if there are more than `most` changes, if `revision` is compacted, or if a
  ///   range deletion occurred after `revision`.
  public mutating func changedKeys(after revision: Revision, most: Int) -> [Bytes]? {
    guard revision >= contents.compacted, contents.deletions.since(revision.number).isEmpty else {
      return nil
    }
    let positions = contents.index.firstPosition(from: revision.next.number)..<contents.index.count
    return positions.count <= most ? positions.map { Array(contents.index[$0].key)[...] } : nil
  }

  /// One page of the changes in the query's range after `start`.
  public func changes(
    after start: WatchPosition, _ query: WatchQuery
  ) throws(StoreRejection) -> ChangePage {
    try contents.changes(after: start, query)
  }
}
