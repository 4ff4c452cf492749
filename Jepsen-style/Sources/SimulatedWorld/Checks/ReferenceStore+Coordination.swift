internal import BinaryCodec
internal import ClientProtocol
internal import RaftTypes

// The operations added in feature level 2: leases, locks and idempotent writes.
extension ReferenceStore {
  // MARK: Idempotent writes

  /// Applies a command at most once per idempotency key. If the command requires a lock, it is
  /// applied only while that lock is held.
  mutating func applyIdempotently(_ command: Command, _ index: LogIndex) -> CommandResult {
    guard let key = command.key else { return applyIfLockHeld(command, index) }
    guard let known = operations[Array(key.name)] else {
      let result = applyIfLockHeld(command, index)
      if case .refused(.quotaExceeded) = result.outcome { return result }
      operations[Array(key.name)] = IdempotentWrite(fingerprint: key.fingerprint, response: result)
      return result
    }
    guard let response = known.response else { return rejected(.settled) }
    return known.fingerprint == key.fingerprint ? response : rejected(.keyReused)
  }

  private mutating func applyIfLockHeld(_ command: Command, _ index: LogIndex) -> CommandResult {
    if let lock = command.lock, !isHeld(lock) { return rejected(.lockLost) }
    return execute(command.operation, index)
  }

  /// Returns the final outcome of the write with this idempotency key. A write that has not been
  /// applied yet is blocked from being applied later.
  mutating func settle(_ name: Bytes, _ sentAgo: UInt64) -> IdempotentWriteStatus {
    guard let known = operations[Array(name)] else {
      guard sentAgo < 600_000 else { return .forgotten }
      operations[Array(name)] = IdempotentWrite(fingerprint: 0, response: nil)
      return .notApplied
    }
    guard let response = known.response else { return .notApplied }
    if case .refused = response.outcome { return .notApplied }
    return .applied(response.revision)
  }

  mutating func add(_ addition: Increment, _ next: UInt64) -> CommandResult {
    let present = items(.key(addition.key), at: .max).first
    guard let number = present.map({ Int64(Self.text($0.value)) }) ?? 0 else {
      return rejected(.notANumber)
    }
    let (sum, isTooLarge) = number.addingReportingOverflow(addition.amount)
    guard !isTooLarge else { return rejected(.numberTooLarge) }
    let text = Array("\(sum)".utf8)[...]
    _ = write(Put(key: addition.key, value: text, lease: present?.lease), next)
    revision = next
    return result(.added(sum))
  }

  // MARK: Locks

  // The lock's holder and waiters, in arrival order. Simulated locks admit one holder.
  private func queue(_ lock: LockGuard) -> [KeyValue] {
    items(.prefix(lock.name + Array("/".utf8)), at: .max).sorted {
      $0.createRevision < $1.createRevision
    }
  }

  private func isHeld(_ lock: LockGuard) -> Bool {
    queue(lock).first?.createRevision == lock.token
  }

  /// If the request identified by `lock.token` is still waiting for the lock, returns the current
  /// holder's queue entry. Otherwise returns nil.
  func otherHolder(of lock: LockGuard) -> KeyValue? {
    let queue = queue(lock)
    guard queue.contains(where: { $0.createRevision == lock.token }) else { return nil }
    return queue.first.flatMap { $0.createRevision == lock.token ? nil : $0 }
  }

  /// Whether a granted lock's key is gone while its lease lives. A release revokes the lease too.
  func isTakenAway(_ lock: LockGuard, from lease: LeaseID) -> Bool {
    leases[lease.number] != nil && !queue(lock).contains { $0.createRevision == lock.token }
  }

  mutating func release(_ lock: LockGuard, _ next: UInt64) -> CommandResult {
    guard let first = queue(lock).first, first.createRevision == lock.token, let lease = first.lease
    else { return rejected(.lockLost) }
    revoke([lease.number], next)
    return result(.deleted(count: 1, previous: []))
  }

  // MARK: Leases

  /// Returns the lease ID of a put that refers to a nonexistent lease, or nil for any other put.
  /// Always returns nil at feature level 1 (the first release), which does not validate lease IDs.
  func unknownLease(_ put: Put) -> LeaseID? {
    put.lease.flatMap { level > .first && leases[$0.number] == nil ? $0 : nil }
  }

  mutating func execute(_ operation: LeaseOperation, _ index: LogIndex) -> CommandResult {
    switch operation {
    case .grant(let id, let timeToLive):
      if let id, leases[id.number] != nil { return rejected(.leaseExists(id)) }
      let number = grant(id, timeToLive, index)
      return result(.lease(view(of: number)))
    case .renew(let ids): return result(.renewed(ids.map { renew($0.number) }))
    case .revoke(let id):
      guard leases[id.number] != nil else { return rejected(.leaseNotFound(id)) }
      let last = view(of: id.number)
      revoke([id.number], revision + 1)
      return result(.lease(last))
    case .pass(let clock, let ids):
      leaseClock = max(leaseClock, clock)
      let expiredIDs = ids.map(\.number).filter { leases[$0].map { $0.end <= leaseClock } ?? false }
      expired += expiredIDs
      revoke(expiredIDs, revision + 1)
      return result(.renewed([]))
    }
  }

  mutating func grant(_ id: LeaseID?, _ timeToLive: UInt64, _ index: LogIndex) -> UInt64 {
    var number = id?.number ?? generatedID(index)
    while leases[number] != nil { number += 1 }
    leases[number] = Lease(timeToLive: max(timeToLive, 1000), end: 0, renewed: now)
    _ = renew(number)
    return number
  }

  // Renews a lease and returns its TTL, or 0 if it does not exist. Adds a 300 ms margin, because
  // the leader's clock may be ahead of the replicated `leaseClock`.
  private mutating func renew(_ id: UInt64) -> UInt64 {
    guard let lease = leases[id] else { return 0 }
    leases[id]?.end = leaseClock + 300 + lease.timeToLive
    leases[id]?.renewed = now
    return lease.timeToLive
  }

  private func view(of id: UInt64) -> LeaseView {
    let lease = leases[id]
    let (end, timeToLive) = (lease?.end ?? 0, lease?.timeToLive ?? 0)
    return LeaseView(
      id: LeaseID(id), timeToLive: timeToLive,
      left: end > leaseClock ? min(end - leaseClock, timeToLive) : 0)
  }

  func keys(of lease: LeaseID) -> [Bytes] {
    items(.all, at: .max).filter { $0.lease == lease }.map(\.key)
  }

  /// Revokes the leases and deletes all their keys in one revision.
  private mutating func revoke(_ ids: [UInt64], _ next: UInt64) {
    guard !ids.isEmpty else { return }
    let toRemove = items(.all, at: .max).filter { item in
      item.lease.map { ids.contains($0.number) } ?? false
    }
    for id in ids { leases[id] = nil }
    for item in toRemove { _ = remove(.key(item.key), next) }
    if !toRemove.isEmpty { revision = next }
  }

  // MARK: Watches

  /// The events of one revision that match a watch, in key order.
  func events(of revision: UInt64, for query: WatchQuery) -> [KeyEvent] {
    (changes[revision] ?? []).filter { contains(query.range, $0) }.sorted().compactMap { key in
      let versions = keys[key] ?? []
      guard let offset = versions.firstIndex(where: { $0.revision == revision }) else { return nil }
      let previous =
        query.wantsPrevious && offset > 0 ? Self.item(key, versions[offset - 1]) : nil
      guard let item = Self.item(key, versions[offset]) else {
        guard query.wantsDeletes else { return nil }
        return KeyEvent(.delete(key: Array(key.utf8)[...]), previous: previous)
      }
      return query.wantsPuts ? KeyEvent(.put(item), previous: previous) : nil
    }
  }
}
