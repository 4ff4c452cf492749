internal import BinaryCodec
internal import KeyValueClient

/// Plans the writes that give etcd the source's lock and election queues.
///
/// A queue is the leased keys under one `NAME/`, ordered by create revision. etcd assigns create
/// revisions itself, so these keys must be created one by one, in the source's order.
struct LockOrder {
  private struct Entry {
    let key: Bytes
    let queue: Bytes
    /// The create revisions in the source and in etcd. The latter is `.max` if etcd lacks the key.
    let created: (source: UInt64, copy: UInt64)
    let matches: Bool
  }

  private var entries: [Entry] = []

  static func queue(of key: Bytes) -> Bytes? {
    key.lastIndex(of: UInt8(ascii: "/")).map { key[..<$0] }
  }

  /// - Returns: false, without adding it, if `item` cannot be part of a queue.
  mutating func add(
    _ item: EtcdGatewayClient.KeyValuePair, copy: EtcdGatewayClient.KeyValuePair?, matches: Bool
  ) -> Bool {
    guard item.lease != 0, let queue = Self.queue(of: item.key) else { return false }
    let created = (item.createRevision, copy?.createRevision ?? .max)
    entries.append(Entry(key: item.key, queue: queue, created: created, matches: matches))
    return true
  }

  /// Returns the keys to delete from etcd, the keys to write afterwards in this order, and the
  /// number of other keys.
  /// - Parameter reservingPlaces: whether the keys behind a missing one are created again too.
  func plan(reservingPlaces: Bool) -> (misplaced: [Bytes], writes: [Bytes], unchanged: Int) {
    var (misplaced, writes) = ([Bytes](), [Bytes]())
    // The create revision of each queue's last key so far. A key that is yet to be written is last.
    var last: [Bytes: UInt64] = [:]
    for entry in entries.sorted(by: { $0.created < $1.created }) {
      let (copy, previous) = (entry.created.copy, last[entry.queue] ?? 0)
      let isMisplaced = copy != .max && copy <= previous
      if isMisplaced { misplaced.append(entry.key) }
      if isMisplaced || !entry.matches { writes.append(entry.key) }
      if copy != .max || reservingPlaces { last[entry.queue] = isMisplaced ? .max : copy }
    }
    return (misplaced, writes, entries.count - writes.count)
  }
}
