public import BinaryCodec
public import ClientProtocol
internal import Determinism
internal import RaftTypes

extension Store {
  mutating func grant(
    _ id: LeaseID?, timeToLive: UInt64, for user: String?, isImplicit: Bool = false
  ) -> CommandResult.Outcome {
    contents.leases.grant(
      id, timeToLive: timeToLive, uniqueID: contents.uniqueID, for: user, isImplicit: isImplicit,
      at: level)
  }

  mutating func detach(_ key: UnsafeRawBufferPointer, from lease: UInt64) {
    contents.leases.detach(key, from: lease)
    if contents.leases.implicitCount > 0 { detachedLeases.append(lease) }
  }

  /// Removes leases that were created by a put with a TTL and no longer have any key. Runs after
  /// the whole command, because a later step of a transaction may attach another key.
  mutating func removeEmptyImplicitLeases() {
    for id in detachedLeases where contents.leases.leases[id]?.isImplicit == true {
      if contents.firstKey(of: LeaseID(id), from: []) == nil {
        _ = contents.leases.remove(LeaseID(id))
      }
    }
    detachedLeases = []
  }

  mutating func execute(_ operation: LeaseOperation, at revision: Revision, for user: String?)
    -> CommandResult
  {
    switch operation {
    case .grant(let id, let timeToLive):
      return result(grant(id, timeToLive: timeToLive, for: user))
    case .renew(let leases):
      return result(.renewed(leases.map { contents.leases.renew($0) }))
    case .revoke(let lease):
      guard let view = contents.leases.view(of: lease) else {
        return result(.refused(.leaseNotFound(lease)))
      }
      revoke([lease], at: revision)
      return result(.lease(view))
    case .pass(let clock, let leases):
      contents.leases.advanceClock(to: clock)
      // Skip leases that were renewed after the expiry was proposed.
      revoke(leases.filter { contents.leases.isExpired($0) }, at: revision)
      return result(.renewed([]))
    }
  }

  mutating func release(_ lock: LockGuard, at revision: Revision) -> CommandResult {
    guard contents.isHeld(lock), let holder = contents.lockRecord(of: lock) else {
      return result(.refused(.lockLost))
    }
    if holder.info.hasLease, contents.leases.leases[holder.lease] != nil {
      revoke([LeaseID(holder.lease)], at: revision)
    } else {
      // The lock key has no lease to revoke (a client wrote it with a plain put), so delete the key
      // itself.
      var tombstoneBudget = Int.max
      let key = Delete(range: .key(Array(holder.key)[...]))
      _ = remove(key, at: revision, tombstoneBudget: &tombstoneBudget)
      contents.revision = revision
    }
    return result(.deleted(count: 1, previous: []))
  }

  /// Ends leases and deletes their keys, all in one revision.
  private mutating func revoke(_ leases: [LeaseID], at revision: Revision) {
    var deleted = 0
    for lease in leases where contents.leases.remove(lease) {
      for range in contents.ranges(of: lease) {
        var tombstoneBudget = maxTombstonesPerEntry
        deleted +=
          remove(Delete(range: range), at: revision, tombstoneBudget: &tombstoneBudget).count
      }
    }
    guard deleted > 0 else { return }
    contents.revision = revision
    sortChanges(of: revision)
  }

  /// The lease clock in milliseconds, or nil if there are no leases and the clock is paused.
  public var leaseClock: UInt64? {
    contents.leases.leases.isEmpty ? nil : contents.leases.clock
  }

  /// Whether more leases need an expiry check at `time` after a call to `leasesDue`.
  public func hasLeasesDue(at time: UInt64) -> Bool { contents.leases.hasDue(at: time) }

  /// A batch of leases that have expired at lease clock `time`, for the leader to propose.
  public mutating func leasesDue(at time: UInt64) -> [LeaseID] {
    contents.leases.expiredLeases(at: time, limit: Limits.leaseExpiryBatch)
  }

  /// A lease and one page of its keys after `key`, or nil if the lease does not exist.
  public func lease(_ lease: LeaseID, keysAfter key: Bytes = []) -> StateQueryResult? {
    let page = contents.keys(of: lease, after: key)
    return contents.leases.view(of: lease, keys: page.keys).map { .lease($0, more: page.more) }
  }

  /// One page of leases with IDs greater than `lease`, in ascending order.
  public func leases(after lease: LeaseID?) -> (leases: [LeaseView], more: Bool) {
    contents.leases.page(after: lease, limit: Limits.leasesPerPage)
  }

  /// The status of the write with the idempotency key `operation`, sent `sentAgo` milliseconds ago.
  public func fate(of operation: Bytes, sentAgo: UInt64) -> IdempotentWriteStatus {
    contents.idempotency.status(of: operation, sentAgo: sentAgo, for: nil, at: level)
  }

  /// The status of the write with the idempotency key `operation`, or nil if it belongs to another
  /// user.
  public func fate(
    of operation: Bytes, sentAgo: UInt64, for caller: Caller?
  ) -> IdempotentWriteStatus? {
    guard !contents.idempotency.isOwned(operation, butNotBy: caller?.name, at: level) else {
      return nil
    }
    return contents.idempotency.status(
      of: operation, sentAgo: sentAgo, for: caller?.name, at: level)
  }
}
