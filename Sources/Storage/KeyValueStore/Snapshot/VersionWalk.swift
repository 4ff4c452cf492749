internal import CPrefetch

/// Walks all versions of the keys of a view, or of those that one deletion holds: by key, and of
/// each key the oldest first.
///
/// Records are anywhere in memory, and each version leads to the one before it. So the chains of
/// many keys are followed side by side, and a whole row of versions is prefetched before the first
/// is read. No references are counted, because that would write to every record; the view holds
/// them all.
struct VersionWalk {
  struct Version {
    /// Valid while the walk is.
    let record: Unmanaged<Record>
    /// Nothing superseded it.
    let isNewest: Bool
  }

  private struct Link {
    let record: Unmanaged<Record>
    /// The number of its key in this batch.
    let key: Int32
    /// The link of the version that superseded it; -1: nothing did.
    let newer: Int32
  }

  /// As many as a leaf has. The nearest cache holds so many lines.
  private static let keysAtOnce = 64
  private static let lineBytes = 64

  private let view: StoreView
  private var live: Cursor
  private var graves: Cursor
  private var links: [Link] = []
  /// The link of every key's oldest version.
  private var oldest: [Int32] = []
  private var keysDone = 0
  /// The link that is handed out next; -1: the next key's oldest.
  private var at: Int32 = -1

  init(_ view: StoreView) {
    self.view = view
    live = Cursor(view.live, from: .start)
    graves = Cursor(view.graves, from: .start)
  }

  init(_ view: StoreView, of deletion: RangeDeletion) {
    self.view = view
    live = Cursor(deletion.keys, from: .start)
    graves = Cursor(RecordTree(), from: .start)
  }

  /// The next version; nil behind the last.
  mutating func next() -> Version? {
    if at < 0 {
      if keysDone == oldest.count { gather() }
      guard keysDone < oldest.count else { return nil }
      at = oldest[keysDone]
      keysDone += 1
    }
    let link = links[Int(at)]
    at = link.newer
    return Version(record: link.record, isNewest: link.newer < 0)
  }

  /// Finds all versions of the next keys.
  private mutating func gather() {
    links.removeAll(keepingCapacity: true)
    keysDone = 0
    while links.count < Self.keysAtOnce, let newest = nextKey() {
      append(newest, key: Int32(links.count), newer: -1)
    }
    oldest = Array(repeating: 0, count: links.count)
    var row = 0..<links.count
    while !row.isEmpty {
      for place in row {
        let link = links[place]
        let older = link.record._withUnsafeGuaranteedRef { record in
          Self.fetchRest(of: record)
          return view.unretainedPredecessor(of: record)
        }
        if let older {
          append(older, key: link.key, newer: Int32(place))
        } else {
          oldest[Int(link.key)] = Int32(place)
        }
      }
      row = row.upperBound..<links.count
    }
  }

  private mutating func append(_ record: Unmanaged<Record>, key: Int32, newer: Int32) {
    quoin_prefetch(record.toOpaque())
    links.append(Link(record: record, key: key, newer: newer))
  }

  private static func fetchRest(of record: Record) {
    let bytes = record.keyAndValue
    for line in stride(from: lineBytes, to: min(bytes.count, Limits.fetchedBytes), by: lineBytes) {
      quoin_prefetch(bytes.baseAddress.map { $0 + line })
    }
  }

  /// The newest version of the next key, which is in one of the trees only.
  private mutating func nextKey() -> Unmanaged<Record>? {
    let (existing, deleted) = (live.unretainedRecord, graves.unretainedRecord)
    let isDeleted: Bool
    switch (existing, deleted) {
    case (nil, nil): return nil
    case (nil, _?): isDeleted = true
    case (_?, nil): isDeleted = false
    case (let existing?, let deleted?):
      isDeleted = existing._withUnsafeGuaranteedRef { existing in
        deleted._withUnsafeGuaranteedRef { KeyOrder.compare($0.key, existing.key) < 0 }
      }
    }
    if isDeleted { graves.advance() } else { live.advance() }
    return isDeleted ? deleted : existing
  }
}
