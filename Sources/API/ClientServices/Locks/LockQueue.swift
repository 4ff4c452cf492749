package import BinaryCodec
package import ClientProtocol

/// The holders and waiters of a lock, or the candidates of an election, oldest first.
///
/// Each participant has a key `NAME/LEASE` that is attached to its lease. etcd uses the same
/// layout, so a lock provides mutual exclusion between etcd clients and native clients.
package struct LockQueue: Hashable, Sendable {
  /// Selects which keys under the prefix `NAME/` count as entries of the lock's queue.
  package enum EntryKeyFilter: Comparable, Hashable, Sendable {
    /// Only keys without a further slash, so locks `a` and `a/b` are independent. Supports
    /// semaphores.
    case direct
    /// All keys under the prefix, as etcd clients assume. A waiter for lock `a/b` therefore also
    /// counts as a waiter for lock `a`.
    case prefix
  }

  package private(set) var entries: [KeyValue] = []
  package let name: Bytes
  package let scope: EntryKeyFilter

  package init(_ name: Bytes, scope: EntryKeyFilter) {
    self.name = name
    self.scope = scope
  }

  private var layout: LockGuard { LockGuard(name: name, token: Revision(0)) }

  /// The range read whose result is passed to `load`.
  package var query: RangeQuery { RangeQuery(range: layout.places) }

  /// Like `query`, but reads only the first entry, at a cost that does not depend on the others.
  package var headQuery: RangeQuery {
    var query = query
    query.selection = scope == .prefix ? .oldest : .oldestDirectChild
    return query
  }

  /// The maximum number of concurrent holders.
  package var slots: Int { slots(first: entries.first) }

  func slots(first: KeyValue?) -> Int {
    guard scope == .direct, let first else { return 1 }
    return LockGuard.slots(first.value)
  }

  package var holders: ArraySlice<KeyValue> { entries.prefix(slots) }
  package var waiters: ArraySlice<KeyValue> { entries.dropFirst(slots) }

  /// Returns the queue populated from the result of `query`.
  package func load(_ page: RangeResult) throws(ClientError) -> LockQueue {
    guard !page.more else { throw .queueTooLong }
    var queue = self
    queue.entries = page.items.filter { includes($0.key) }
      .sorted { $0.createRevision < $1.createRevision }
    return queue
  }

  func includes(_ key: Bytes) -> Bool { scope == .prefix || layout.isPlace(key) }
}

extension ClientError {
  /// The error for a lock queue that exceeds one page of range results. The holder cannot be
  /// determined from a partial queue.
  package static let queueTooLong = ClientError(
    .tooLarge,
    "cannot determine the lock holder: too many or too large keys under the prefix NAME/; "
      + "use a lock name that is not a prefix of other data",
    outcome: .notApplied, retryable: false)
}
