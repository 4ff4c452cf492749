internal import BinaryCodec
package import ClientProtocol
package import RaftTypes

/// Limits how much work is spent applying log entries in one batch. It counts work items rather
/// than time, to keep simulation deterministic. One item is about the cost of a small put, 2 µs.
/// The budget never affects command results.
package struct EntryApplyBudget: Sendable {
  /// The result of trying to apply an entry within a budget.
  package enum ApplyResult {
    /// The entry was applied. Carries the result if it was a command.
    case applied(CommandResult?)
    /// The entry alone exceeds the whole budget and was not applied.
    case tooLarge
  }

  fileprivate let limit: Int
  fileprivate var used = 0

  package init(_ limit: Int) { self.limit = limit }

  package var isExhausted: Bool { used >= limit }
}

extension Store {
  /// Applies a log entry and deducts its estimated cost from `budget`. An entry that costs more
  /// than the whole budget is not applied.
  package mutating func apply(_ entry: Entry, within budget: inout EntryApplyBudget)
    -> EntryApplyBudget.ApplyResult
  {
    let history = contents.historyCount
    // Applying any entry may also free compacted versions, so charge one work item for the entry
    // plus one per version freed.
    defer { budget.used += 1 + max(0, history - contents.historyCount) }
    guard case .command(let bytes) = entry.payload else { return .applied(apply(entry)) }
    let command = try? Command(decoding: bytes)
    let work = Command.isPlainPut(bytes) ? 0 : contents.work(of: command, limit: budget.limit)
    guard work <= budget.limit else { return .tooLarge }
    let result = apply(decoded: command, at: entry.index, time: entry.logTime)
    budget.used += work + (bytes.count + result.encodedSize) / Limits.bytesPerItem
    return .applied(result)
  }
}

// Estimates an upper bound on the cost of each operation. An estimate takes only a few B+tree
// lookups.
extension StoreView {
  /// Estimates the cost of `command` in `EntryApplyBudget` items. Counting may stop early once the
  /// cost exceeds `limit`.
  @inline(never)
  fileprivate func work(of command: Command?, limit: Int) -> Int {
    guard let command else { return 0 }
    let guardWork = command.lock.map { work(of: $0, limit: limit) } ?? 0
    switch command.operation {
    case .put, .putFor, .add, .compact, .raiseRevision, .session, .settle, .service, .lease(.grant):
      return guardWork
    case .delete(let delete): return guardWork + work(of: delete)
    case .transaction(let transaction): return guardWork + work(of: transaction)
    case .lease(.renew(let leases)): return guardWork + leases.count / 2
    case .lease(.revoke(let lease)): return guardWork + leases.keyCount(of: lease, limit: limit)
    case .lease(.pass(_, let ended)):
      return ended.reduce(0) { $0 + 1 + leases.keyCount(of: $1, limit: limit - $0) }
    case .release(let lock):
      let queue = work(of: lock, limit: limit)
      guard queue <= limit, let holder = lockRecord(of: lock), holder.info.hasLease else {
        return queue
      }
      return guardWork + queue + leases.keyCount(of: LeaseID(holder.lease), limit: limit)
    case .auth(let changes): return guardWork + auth.work(of: changes)
    case .quota:
      return guardWork + quotas.itemCount + deletions.count + historyCount / Limits.visitsPerItem
    }
  }

  func work(of transaction: Transaction) -> Int {
    func total(_ steps: [Transaction.Step]) -> Int {
      steps.reduce(steps.count) { sum, step in
        switch step {
        case .put: sum
        case .delete(let delete): sum + work(of: delete)
        case .range(let query): sum + work(of: query)
        case .transaction(let nested): sum + work(of: nested)
        }
      }
    }
    var sum = max(total(transaction.success), total(transaction.failure))
    for comparison in transaction.compare where comparison.mayScan {
      let stats = comparison.range.withBounds { live.stats(in: $0) }
      sum += stats.records / Limits.visitsPerItem
      if case .value = comparison.target { sum += stats.bytes / Limits.bytesPerItem }
    }
    return sum
  }

  private func work(of lock: LockGuard, limit: Int) -> Int {
    let keys = (min(limit, live.count) + 1) * Limits.copiesPerItem
    return visitCount(of: lock, limit: keys) / Limits.copiesPerItem
  }

  private func work(of delete: Delete) -> Int {
    let count = keyCount(delete.range)
    let visitsAll = level == .first || delete.wantsPrevious || leases.implicitCount > 0
    let quotaWork = count > Limits.tombstoneLimit ? quotas.itemCount / 2 : 0
    return quotaWork + (visitsAll ? count : min(count, Limits.tombstoneLimit))
  }

  private func work(of query: RangeQuery) -> Int {
    let limit = query.content == .countOnly ? 0 : Int(query.limit ?? .max)
    func copies(_ keys: Int) -> Int { min(keys, limit, Limits.pageItems) / Limits.copiesPerItem }
    var keys = keyCount(query.range)
    // After a write in the same transaction, even the current revision is read from history.
    guard let old = query.revision, old <= revision else { return copies(keys) }
    if case .single = query.range.end, !isScan(query) { return 1 }
    let (versions, trees) = (versionCount(after: old.number), deletions.since(old.number).count)
    if trees > 0 { keys += deletions.stats.records }
    let deleted = query.range.withBounds { tombstones.count(in: $0) }
    let search = min(keys, versions * Limits.keysPerSearch) / Limits.visitsPerItem
    return copies(keys) + trees + max(search, (versions + deleted) / Limits.oldVersionsPerItem)
  }

  private func keyCount(_ range: KeyRange) -> Int {
    if case .single = range.end { 1 } else { range.withBounds { live.count(in: $0) } }
  }
}
