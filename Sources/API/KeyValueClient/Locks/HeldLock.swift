public import BinaryCodec
public import ClientProtocol

/// A lock held by this client, renewed in the background for as long as this object exists.
///
/// A lock can be lost before the holder notices. To be safe, pass `proof` with each write: the
/// store rejects the write if the lock is no longer held.
public final class HeldLock: Sendable {
  public let name: Bytes
  /// The fencing token, which is greater than that of every previous holder.
  public let token: Revision
  /// The lease that backs the lock. The lock is lost when the lease ends.
  public let lease: HeldLease

  init(_ name: Bytes, _ token: Revision, _ lease: HeldLease) {
    self.name = name
    self.token = token
    self.lease = lease
  }

  /// Pass this with a write to make the write conditional on the lock still being held.
  public var proof: LockGuard { LockGuard(name: name, token: token) }

  /// Whether the lock's lease is guaranteed not to have expired yet.
  public var isHeld: Bool { lease.isAlive }

  /// Waits until the lock is lost or the calling task is canceled. Manual deletion of the lock's
  /// key is detected at the next renewal, within a third of the TTL.
  public func untilLost() async { await lease.untilLost() }

  /// Whether the lock has been lost. Unlike `isHeld`, this queries the cluster, so it detects a
  /// revocation since the last renewal.
  package func wasLost() async -> Bool { await lease.wasLost(holding: proof) }

  /// Releases the lock, which passes to the next waiter.
  public func release() async throws(ClientError) {
    // The lock consists only of keys attached to the lease, so revoking the lease releases it.
    try await lease.revoke()
  }
}

/// The options for acquiring a lock.
public struct LockRequest: Hashable, Sendable {
  /// How long the lock stays held after its last renewal; at least one second.
  public var timeToLive: Duration
  /// How long to wait for the lock. Waiters are served in arrival order.
  public var wait: Duration
  /// The maximum number of concurrent holders. All contenders must use the same value.
  public var slots: Int
  /// A value that the holder publishes to other clients. Not supported if the lock allows several
  /// concurrent holders (`slots` is greater than 1).
  public var value: Bytes

  public init(
    timeToLive: Duration = .seconds(10), wait: Duration = .zero, slots: Int = 1, value: Bytes = []
  ) {
    self.timeToLive = timeToLive
    self.wait = wait
    self.slots = slots
    self.value = value
  }
}
