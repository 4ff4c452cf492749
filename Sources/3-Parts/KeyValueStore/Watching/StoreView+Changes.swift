public import BinaryCodec
public import ClientProtocol
internal import RaftTypes

/// Where a watch stands: everything up to here was told.
public struct WatchPosition: Hashable, Sendable {
  public let revision: Revision
  /// The last key of that revision that was told; nil: all of them were.
  public let key: Bytes?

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
  /// There is more.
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

  /// What happened to the keys of a range after a position, by revision and then by key.
  ///
  /// It costs what it finds: nodes of the trees whose newest record is older are not entered. No
  /// more than `most` changes are held at a time, however many there are.
  public func changes(
    after start: WatchPosition, _ query: WatchQuery, most: Int? = nil
  ) throws(StoreRefusal) -> ChangePage {
    let most = most ?? Limits.changesAtOnce
    let first = start.key == nil ? start.revision.next : start.revision
    guard first >= oldestChange else { throw .compacted(oldest: oldestChange) }
    var found = query.range.withBounds {
      gather(from: first.number, behind: start.key, in: $0, query, most)
    }
    found.sort { $0.precedes($1) }
    return page(found, query, most)
  }

  /// Calls `body` with each key that was written or deleted after a revision.
  /// - Returns: false when there are more than `most`, or many went at once.
  func changedKeys(after revision: Revision, most: Int, _ body: (Bytes) -> Void) -> Bool {
    guard revision >= compacted, deletions.since(revision.number).isEmpty else { return false }
    var left = most
    return KeyRange.all.withBounds { bounds in
      [live, graves].allSatisfy { tree in
        tree.allSatisfy(in: bounds, since: revision.number + 1) { record in
          guard record.info.modRevision > revision.number else { return true }
          guard left > 0 else { return false }
          left -= 1
          body(Array(record.key)[...])
          return true
        }
      }
    }
  }

  private func page(_ found: [Change], _ query: WatchQuery, _ most: Int) -> ChangePage {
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
          return ChangePage(
            revisions: revisions,
            end: WatchPosition(revision, key: isPart ? Array(last.record.key)[...] : nil),
            isCut: true)
        }
      }
      let event = change.event(in: self, withPrevious: query.wantsPrevious)
      bytes += change.record.byteCount + (event.previous?.value.count ?? 0)
      events.append(event)
    }
    if let last = found.last {
      revisions.append(RevisionEvents(revision: Revision(last.revision), events: events))
    }
    return ChangePage(revisions: revisions, end: WatchPosition(revision), isCut: false)
  }

  /// The first of them, and at least one more if there are more.
  private func gather(
    from first: UInt64, behind told: Bytes?, in bounds: Bounds, _ query: WatchQuery, _ most: Int
  ) -> [Change] {
    var found: [Change] = []
    func add(_ revision: UInt64, _ record: Record, _ kind: Change.Kind) {
      guard kind == .put ? query.wantsPuts : query.wantsDeletes else { return }
      if revision == first, let told,
        told.withUnsafeBytes({ KeyOrder.compare(record.key, $0) <= 0 })
      {
        return
      }
      found.append(Change(revision: revision, record: record, kind: kind))
      guard found.count > 4 * (most + 1) else { return }
      found.sort { $0.precedes($1) }
      found.removeSubrange((most + 1)...)
    }
    func addLife(_ newest: Record) -> Bool {
      var record: Record? = newest
      while let version = record, version.info.modRevision >= first {
        add(version.info.modRevision, version, version.isTombstone ? .delete : .put)
        record = predecessor(of: version)
      }
      return true
    }
    for tree in [live, graves] { _ = tree.allSatisfy(in: bounds, since: first, addLife) }
    for deletion in deletions.since(first - 1) where deletion.touches(bounds) {
      _ = deletion.keys.allSatisfy(in: bounds) { record in
        add(deletion.revision, record, .cut)
        return addLife(record)
      }
    }
    return found
  }
}

extension Store {
  /// See `StoreView.oldestChange`.
  public var oldestChange: Revision { contents.oldestChange }

  /// See `StoreView.changes`.
  public func changes(
    after start: WatchPosition, _ query: WatchQuery
  ) throws(StoreRefusal) -> ChangePage {
    try contents.changes(after: start, query)
  }
}
