internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import RaftTypes

/// A simulated client's lease, lock and idempotent writes.
struct ClientLeaseAndLockState {
  /// The client's lease, which it renews at random and may let expire.
  var lease: LeaseID?
  /// The lock acquisition in progress. `next` is its next request.
  var request: LockAcquisition?
  var next: ClientRequest?
  var grant: LockAcquisition.Grant?
  /// The client's writes with idempotency keys, oldest first.
  var idempotentWrites: [Command] = []
}

/// Checks that no lease expires before the TTL that was acknowledged to its client.
struct LeaseExpiryChecker {
  private struct Renewal {
    var sent: Instant
    let timeToLive: UInt64
  }

  private var renewals: [UInt64: Renewal] = [:]
  private var expiryTimes: [UInt64: Instant] = [:]
  /// By how much the leader's clock may be fast, in parts per million.
  let maxDrift: UInt64

  init(maxDrift: UInt64) { self.maxDrift = maxDrift }

  /// Records an acknowledged grant or renewal. The TTL counts from when the request was sent.
  mutating func recordRenewal(
    _ lease: UInt64, _ timeToLive: UInt64, since sent: Instant
  ) throws(SimulationViolation) {
    if let known = renewals[lease], known.sent >= sent { return }
    renewals[lease] = Renewal(sent: sent, timeToLive: timeToLive)
    try check(lease)
  }

  /// Forgets when a lease expired. A retried grant can recreate an expired lease under the same ID,
  /// and the old expiry time would make the new lease appear to have expired early.
  /// - Returns: Whether the lease had expired.
  mutating func clearExpiry(_ lease: UInt64) -> Bool {
    expiryTimes.removeValue(forKey: lease) != nil
  }

  mutating func recordExpiry(_ lease: UInt64, at now: Instant) throws(SimulationViolation) {
    expiryTimes[lease] = now
    try check(lease)
  }

  // A lease must never expire early, despite leader changes, pauses and wall clock jumps.
  private func check(_ lease: UInt64) throws(SimulationViolation) {
    guard let renewal = renewals[lease], let end = expiryTimes[lease] else { return }
    let lived = end.since(renewal.sent).nanoseconds / 1000
    let counted = lived + lived * maxDrift / 1_000_000
    guard counted >= renewal.timeToLive * 1000 else {
      throw SimulationViolation(
        "leases: \(lease) ended \(lived / 1000) ms after a renewal that was acknowledged; "
          + "it lives \(renewal.timeToLive)")
    }
  }
}
