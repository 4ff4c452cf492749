internal import BinaryCodec
internal import ClientProtocol
internal import Determinism

/// A copy of a lock's queue that applies a watch event in logarithmic time.
struct LockQueueIndex {
  /// The order of a queue. Keys that one transaction created are in key order.
  struct Rank: Comparable {
    private let revision: Revision
    private let key: Key

    init(_ entry: KeyValue) { (revision, key) = (entry.createRevision, Key(bytes: entry.key)) }

    static func < (a: Rank, b: Rank) -> Bool { (a.revision, a.key) < (b.revision, b.key) }
  }

  struct Key: Comparable {
    let bytes: Bytes

    static func < (a: Key, b: Key) -> Bool { a.bytes.lexicographicallyPrecedes(b.bytes) }
  }

  /// One entry's place in the queue, and whether it holds the lock.
  struct Position {
    let entry: KeyValue
    let isHolder: Bool
    let slots: Int
    /// The oldest key ahead of `entry` that has no lease.
    let blockingKey: Bytes?
  }

  private let queue: LockQueue
  private var ranks = ChunkedMap<Key, Rank>()
  private var entries = ChunkedMap<Rank, KeyValue>()
  private var keysWithoutLease = ChunkedMap<Rank, Bytes>()
  private var bytes = 0

  init(_ queue: LockQueue) { self.queue = queue }

  init(_ queue: LockQueue, _ page: RangeResult) throws(ClientError) {
    guard !page.more else { throw .queueTooLong }
    self.queue = queue
    for item in page.items { insert(item) }
  }

  var first: KeyValue? { entries.firstEntry?.value }

  /// Whether the queue has outgrown one page, so that it could not be read again.
  var isTooLong: Bool { exceeds(pages: 1) }

  var lastHolder: Rank? {
    var (last, remaining) = (Rank?.none, queue.slots(first: first))
    entries.visit { rank, _ in
      (last, remaining) = (rank, remaining - 1)
      return remaining > 0
    }
    return last
  }

  var holders: [KeyValue] {
    let slots = queue.slots(first: first)
    var found: [KeyValue] = []
    entries.visit { _, entry in
      found.append(entry)
      return found.count < slots
    }
    return found
  }

  func position(of key: Bytes) -> Position? {
    guard let rank = ranks[Key(bytes: key)], let entry = entries[rank], let lastHolder else {
      return nil
    }
    return Position(
      entry: entry, isHolder: rank <= lastHolder, slots: queue.slots(first: first),
      blockingKey: keysWithoutLease.firstEntry.flatMap { $0.key < rank ? $0.value : nil })
  }

  mutating func apply(_ events: [KeyEvent]) throws(ClientError) {
    for event in events {
      remove(event.key)
      if case .put(let item) = event.kind { insert(item) }
    }
    guard !exceeds(pages: Limits.watchedQueuePages) else { throw .queueTooLong }
  }

  private func exceeds(pages: Int) -> Bool {
    entries.count > pages * Limits.queueKeys || bytes > pages * Limits.queueBytes
  }

  private mutating func insert(_ item: KeyValue) {
    guard queue.includes(item.key) else { return }
    // The items of a reply share one buffer, all of which a slice would retain.
    let entry = KeyValue(
      key: Array(item.key)[...], value: Array(item.value)[...], createRevision: item.createRevision,
      modRevision: item.modRevision, version: item.version, lease: item.lease)
    let rank = Rank(entry)
    ranks[Key(bytes: entry.key)] = rank
    entries[rank] = entry
    if entry.lease == nil { keysWithoutLease[rank] = entry.key }
    bytes += entry.key.count + entry.value.count
  }

  private mutating func remove(_ key: Bytes) {
    guard let rank = ranks.remove(Key(bytes: key)), let entry = entries.remove(rank) else { return }
    keysWithoutLease.remove(rank)
    bytes -= entry.key.count + entry.value.count
  }
}
