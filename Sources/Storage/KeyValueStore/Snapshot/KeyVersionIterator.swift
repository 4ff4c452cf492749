internal import CPrefetch

/// Iterates over all key versions in a view or a range deletion, ordered by key and then from
/// oldest to newest.
///
/// Each key's versions form a linked list that is scattered in memory. To hide cache misses, the
/// iterator walks the lists of many keys together, and prefetches the next version of every key
/// before reading any of them. It does not retain the records, because updating a reference count
/// is a memory write. The view keeps the records alive.
struct KeyVersionIterator {
  struct KeyVersion {
    /// An unretained reference to the record, valid as long as the iterator is alive.
    let record: Unmanaged<VersionRecord>
    /// Whether this is the key's latest version.
    let isNewest: Bool
  }

  private struct VersionChainNode {
    let record: Unmanaged<VersionRecord>
    /// The index of the record's key in this batch.
    let key: Int32
    /// The index in `links` of the next newer version, or -1 if there is none.
    let newer: Int32
  }

  /// The number of keys whose versions are prefetched together. It equals the capacity of a B+tree
  /// leaf, and is small enough for the prefetched data to fit in the L1 cache.
  private static let batchSize = 64
  private static let cacheLineSize = 64

  private let view: StoreView
  private var live: TreeCursor
  private var tombstones: TreeCursor
  private var links: [VersionChainNode] = []
  /// For each key in the batch, the index in `links` of its oldest version.
  private var oldest: [Int32] = []
  private var keysDone = 0
  /// The index in `links` of the next version to return, or -1 if the current key has no more
  /// versions.
  private var nextLink: Int32 = -1

  init(_ view: StoreView) {
    self.view = view
    live = TreeCursor(view.live, from: .start)
    tombstones = TreeCursor(view.tombstones, from: .start)
  }

  init(_ view: StoreView, of deletion: RangeDeletion) {
    self.view = view
    live = TreeCursor(deletion.keys, from: .start)
    tombstones = TreeCursor(KeyValueBTree(), from: .start)
  }

  /// The next version, or nil at the end.
  mutating func next() -> KeyVersion? {
    if nextLink < 0 {
      if keysDone == oldest.count { loadBatch() }
      guard keysDone < oldest.count else { return nil }
      nextLink = oldest[keysDone]
      keysDone += 1
    }
    let link = links[Int(nextLink)]
    nextLink = link.newer
    return KeyVersion(record: link.record, isNewest: link.newer < 0)
  }

  /// Fills `links` with all versions of the next batch of keys.
  private mutating func loadBatch() {
    links.removeAll(keepingCapacity: true)
    keysDone = 0
    while links.count < Self.batchSize, let newest = nextKey() {
      append(newest, key: Int32(links.count), newer: -1)
    }
    oldest = Array(repeating: 0, count: links.count)
    var row = 0..<links.count
    while !row.isEmpty {
      for index in row {
        let link = links[index]
        let older = link.record._withUnsafeGuaranteedRef { record in
          Self.prefetchBody(of: record)
          return view.unretainedPredecessor(of: record)
        }
        if let older {
          append(older, key: link.key, newer: Int32(index))
        } else {
          oldest[Int(link.key)] = Int32(index)
        }
      }
      row = row.upperBound..<links.count
    }
  }

  private mutating func append(_ record: Unmanaged<VersionRecord>, key: Int32, newer: Int32) {
    quoin_prefetch(record.toOpaque())
    links.append(VersionChainNode(record: record, key: key, newer: newer))
  }

  private static func prefetchBody(of record: VersionRecord) {
    let bytes = record.keyAndValue
    for line in stride(
      from: cacheLineSize, to: min(bytes.count, Limits.prefetchBytes), by: cacheLineSize)
    {
      quoin_prefetch(bytes.baseAddress.map { $0 + line })
    }
  }

  /// Returns the newest version of the next key in key order, from either the tree of live keys or
  /// the tree of tombstones. No key is in both trees.
  private mutating func nextKey() -> Unmanaged<VersionRecord>? {
    let (existing, deleted) = (live.unretainedRecord, tombstones.unretainedRecord)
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
    if isDeleted { tombstones.advance() } else { live.advance() }
    return isDeleted ? deleted : existing
  }
}
