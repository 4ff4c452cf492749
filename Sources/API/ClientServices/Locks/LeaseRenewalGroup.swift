internal import BinaryCodec
internal import ClientProtocol
internal import Determinism

/// Renews the leases of lock waiters that have the same caller and interval together, so that idle
/// waiters do not cost a log entry each.
final class LeaseRenewalGroup {
  struct ID: Comparable {
    fileprivate let caller: Caller?
    fileprivate let interval: TimeSpan

    private var order: (Int, String, UInt64, TimeSpan) {
      switch caller {
      case nil: (0, "", 0, interval)
      case .cluster?: (1, "", 0, interval)
      case .user(let name, let password)?: (2, name, password, interval)
      }
    }

    static func < (a: ID, b: ID) -> Bool { a.order < b.order }
  }

  private let context: RequestContext
  /// The leases to renew, keyed by a serial number, because two waiters can share a lease: a
  /// request and its retry.
  private var leases = ChunkedMap<Int, LeaseID>()
  private var lastMember = 0

  private init(_ id: ID, _ services: ClientRequestDispatcher) {
    context = RequestContext(services, caller: id.caller, timeout: Limits.sharedCallTimeout)
    services.renewalGroups[id] = self
    context.onEnd { services.renewalGroups[id] = nil }
    schedule(every: id.interval)
  }

  /// Renews `lease` at least once per `interval` until `scope` ends.
  static func keepAlive(_ lease: LeaseID, every interval: TimeSpan, in scope: RequestContext) {
    let id = ID(caller: scope.caller, interval: interval)
    let group = scope.services.renewalGroups[id] ?? LeaseRenewalGroup(id, scope.services)
    group.lastMember += 1
    group.leases[group.lastMember] = lease
    scope.onEnd { [member = group.lastMember] in
      group.leases.remove(member)
      if group.leases.isEmpty { group.context.end() }
    }
  }

  private func schedule(every interval: TimeSpan) {
    context.schedule(after: interval) { [self] in
      var all: [LeaseID] = []
      leases.visit { _, lease in
        all.append(lease)
        return true
      }
      for start in stride(from: 0, to: all.count, by: Limits.leasesRenewedAtOnce) {
        renew(all[start...].prefix(Limits.leasesRenewedAtOnce))
      }
      schedule(every: interval)
    }
  }

  /// An expired lease needs no handling here: its waiter sees the deletion of its key.
  private func renew(_ batch: ArraySlice<LeaseID>) {
    context.write(.lease(.renew(Array(batch)))) { [self] result in
      // One forbidden lease fails the whole batch, so split the batch to renew the others.
      guard case .failure(let error) = result, error.code == .permissionDenied, batch.count > 1
      else { return }
      renew(batch.prefix(batch.count / 2))
      renew(batch.dropFirst(batch.count / 2))
    }
  }
}
