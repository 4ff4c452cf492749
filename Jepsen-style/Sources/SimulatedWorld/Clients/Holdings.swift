internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import RaftTypes

/// What a client has that coordinates with others.
struct Holdings {
  /// A lease that it keeps alive, if it does not forget to.
  var lease: LeaseID?
  /// Its way to a lock, and what it has to do next there.
  var request: LockAcquisition?
  var next: ClientRequest?
  var grant: LockAcquisition.Grant?
  /// Its writes with a name, the newest last.
  var named: [Command] = []
}

/// What clients may rely on about the time of leases, and when leases really ended.
struct LeasePromises {
  private struct Promise {
    var sent: Instant
    let timeToLive: UInt64
  }

  private var promises: [UInt64: Promise] = [:]
  private var ends: [UInt64: Instant] = [:]
  /// By how much the leader's clock may be fast, in parts per million.
  let driftMost: UInt64

  init(driftMost: UInt64) { self.driftMost = driftMost }

  /// A client heard that the lease lives so long from when it asked.
  mutating func promised(
    _ lease: UInt64, _ timeToLive: UInt64, since sent: Instant
  ) throws(Violation) {
    if let known = promises[lease], known.sent >= sent { return }
    promises[lease] = Promise(sent: sent, timeToLive: timeToLive)
    try check(lease)
  }

  /// A retried grant can create a lease again whose first grant was applied and has expired. That
  /// expiry says nothing about the new lease.
  mutating func exists(_ lease: UInt64) { ends[lease] = nil }

  mutating func ended(_ lease: UInt64, at now: Instant) throws(Violation) {
    ends[lease] = now
    try check(lease)
  }

  // Never early: not after a change of leaders, not after a pause, not with any date.
  private func check(_ lease: UInt64) throws(Violation) {
    guard let promise = promises[lease], let end = ends[lease] else { return }
    let lived = end.since(promise.sent).nanoseconds / 1000
    let counted = lived + lived * driftMost / 1_000_000
    guard counted >= promise.timeToLive * 1000 else {
      throw Violation(
        "leases: \(lease) ended \(lived / 1000) ms after a renewal that was acknowledged; "
          + "it lives \(promise.timeToLive)")
    }
  }
}
