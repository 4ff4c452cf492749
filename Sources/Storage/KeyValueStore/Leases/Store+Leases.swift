public import BinaryCodec
public import ClientProtocol
internal import Determinism
internal import RaftTypes

extension Store {
  mutating func grant(
    _ id: LeaseID?, timeToLive: UInt64, for user: String?, isImplicit: Bool = false
  ) -> CommandResult.Outcome {
    contents.leases.grant(
      id, timeToLive: timeToLive, fresh: contents.freshNumber, for: user, isImplicit: isImplicit,
      at: level)
  }

  mutating func detach(_ key: UnsafeRawBufferPointer, from lease: UInt64) {
    contents.leases.detach(key, from: lease)
    if contents.leases.implicitCount > 0 { vacated.append(lease) }
  }

  /// Ends the implicit leases that have lost their last key. This comes after the whole command,
  /// because a later operation of a transaction may attach another.
  mutating func endVacatedLeases() {
    for id in vacated where contents.leases.leases[id]?.isImplicit == true {
      if contents.firstKey(of: LeaseID(id), from: []) == nil {
        _ = contents.leases.end(LeaseID(id))
      }
    }
    vacated = []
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
      end([lease], at: revision)
      return result(.lease(view))
    case .pass(let clock, let leases):
      contents.leases.pass(to: clock)
      // What was renewed in the meantime lives on.
      end(leases.filter { contents.leases.isOver($0) }, at: revision)
      return result(.renewed([]))
    }
  }

  mutating func release(_ lock: LockGuard, at revision: Revision) -> CommandResult {
    guard contents.isHeld(lock), let place = contents.place(of: lock) else {
      return result(.refused(.lockLost))
    }
    if place.info.hasLease, contents.leases.leases[place.lease] != nil {
      end([LeaseID(place.lease)], at: revision)
    } else {
      // Somebody put it there by hand.
      var singly = Int.max
      let key = Delete(range: .key(Array(place.key)[...]))
      _ = remove(key, at: revision, singly: &singly)
      contents.revision = revision
    }
    return result(.deleted(count: 1, previous: []))
  }

  /// Ends leases and deletes their keys, all in one revision.
  private mutating func end(_ leases: [LeaseID], at revision: Revision) {
    var deleted = 0
    for lease in leases where contents.leases.end(lease) {
      for range in contents.ranges(of: lease) {
        var singly = mostDeletedSingly
        deleted += remove(Delete(range: range), at: revision, singly: &singly).count
      }
    }
    guard deleted > 0 else { return }
    contents.revision = revision
    sortChanges(of: revision)
  }

  /// How far the leases' clock has come, in milliseconds; nil while there are none, when it stands.
  public var leaseClock: UInt64? {
    contents.leases.leases.isEmpty ? nil : contents.leases.clock
  }

  /// Whether `leasesDue` has left some for the next entry.
  public func hasLeasesDue(at time: UInt64) -> Bool { contents.leases.hasDue(at: time) }

  /// Leases that are over when their clock has come to `time`, for the leader to say so.
  public mutating func leasesDue(at time: UInt64) -> [LeaseID] {
    contents.leases.due(at: time, limit: Limits.endedAtOnce)
  }

  /// A lease with its keys behind `key`, some at a time; nil when there is no such lease.
  public func lease(_ lease: LeaseID, keysAfter key: Bytes = []) -> Finding? {
    let page = contents.keys(of: lease, after: key)
    return contents.leases.view(of: lease, keys: page.keys).map { .lease($0, more: page.more) }
  }

  /// The leases behind one of them, some at a time.
  public func leases(after lease: LeaseID?) -> (leases: [LeaseView], more: Bool) {
    contents.leases.page(after: lease, limit: Limits.leasesListedAtOnce)
  }

  /// See `OperationFate`.
  public func fate(of operation: Bytes, sentAgo: UInt64) -> OperationFate {
    contents.operations.fate(of: operation, sentAgo: sentAgo, for: nil, at: level)
  }

  /// - Returns: nil when the write is another user's than `caller`'s.
  public func fate(
    of operation: Bytes, sentAgo: UInt64, for caller: Caller?
  ) -> OperationFate? {
    guard !contents.operations.isOwned(operation, butNotBy: caller?.name, at: level) else {
      return nil
    }
    return contents.operations.fate(of: operation, sentAgo: sentAgo, for: caller?.name, at: level)
  }
}
