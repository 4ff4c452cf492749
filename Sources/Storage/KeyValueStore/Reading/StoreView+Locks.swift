internal import BinaryCodec
internal import ClientProtocol

// A lock's keys queue by create revision. These searches skip the subtrees that have only later
// waiters, so their cost does not depend on the length of the queue.
extension StoreView {
  /// The lock key whose create revision matches the fencing token in `lock`.
  func lockRecord(of lock: LockGuard) -> VersionRecord? {
    contenders(through: lock).filter { $0.createRevision == lock.token.number }
      .min { $0.isQueued(before: $1) }
  }

  /// Whether the fencing token in `lock` belongs to a current holder of the lock. The holders are
  /// the N oldest contenders, where N (1 for a mutex, more for a semaphore) is stored in the oldest
  /// contender's value.
  func isHeld(_ lock: LockGuard) -> Bool {
    let contenders = contenders(through: lock)
    guard let first = contenders.min(by: { $0.isQueued(before: $1) }) else { return false }
    let token = lock.token.number
    return contenders.contains { $0.createRevision == token }
      && contenders.count { $0.createRevision < token } < LockGuard.slots(Array(first.value)[...])
  }

  /// The lock's keys that are no newer than its fencing token, in no particular order.
  private func contenders(through lock: LockGuard) -> [VersionRecord] {
    var contenders: [VersionRecord] = []
    _ = lock.places.withBounds { bounds in
      live.visit(in: bounds, createdThrough: lock.token.number) { record, token in
        if record.createRevision <= token, lock.isPlace(record.key) { contenders.append(record) }
        return true
      }
    }
    return contenders
  }

  /// The number of keys that `isHeld` visits on this node. Counting stops beyond `limit`.
  func visitCount(of lock: LockGuard, limit: Int) -> Int {
    var count = 0
    _ = lock.places.withBounds { bounds in
      live.visit(in: bounds, createdThrough: lock.token.number) { _, _ in
        count += 1
        return count <= limit
      }
    }
    return count
  }

  /// Finds the key that `query.selection` describes, but gives up after `limit` keys.
  func oldestKey(of query: RangeQuery, limit: Int = .max)
    -> (record: VersionRecord?, isComplete: Bool)
  {
    var (oldest, visits) = (VersionRecord?.none, 0)
    let isComplete = query.range.withBounds { bounds in
      live.visit(in: bounds, createdThrough: .max) { record, revision in
        if oldest.map({ record.isQueued(before: $0) }) ?? true,
          query.selection == .oldest
            || !record.key.dropFirst(query.range.start.count).contains(UInt8(ascii: "/"))
        {
          (oldest, revision) = (record, record.createRevision)
        }
        visits += 1
        return visits <= limit
      }
    }
    return (oldest, isComplete)
  }
}

extension VersionRecord {
  fileprivate func isQueued(before other: VersionRecord) -> Bool {
    createRevision == other.createRevision
      ? KeyOrder.compare(key, other.key) < 0 : createRevision < other.createRevision
  }
}
