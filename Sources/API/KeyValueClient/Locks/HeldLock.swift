public import BinaryCodec
public import ClientProtocol

/// A lock that this client has, renewed in the background for as long as this value exists.
///
/// Nobody can be sure of a lock that may have been lost a moment ago. A write that names `proof` is
/// sure: the store itself refuses it when somebody else has the lock by then.
public final class HeldLock: Sendable {
  public let name: Bytes
  /// Larger than that of every holder before.
  public let token: Revision
  /// Its end is the lock's.
  public let lease: HeldLease

  init(_ name: Bytes, _ token: Revision, _ lease: HeldLease) {
    self.name = name
    self.token = token
    self.lease = lease
  }

  /// What a write shows so that it is only done while this lock is held.
  public var proof: LockGuard { LockGuard(name: name, token: token) }

  /// Whether it is surely held now.
  public var isHeld: Bool { lease.isAlive }

  /// Returns when the lock is lost, or when the waiting task is cancelled. That its key was deleted
  /// by hand is noticed at the next renewal, after a third of its time.
  public func untilLost() async { await lease.untilLost() }

  /// Whether it was lost at some time up to now. Unlike `isHeld` it asks the cluster, and so finds
  /// a revocation since the last renewal.
  package func wasLost() async -> Bool { await lease.wasLost(holding: proof) }

  /// Gives it back: the next one in the queue has it.
  public func release() async throws(ClientError) {
    // Its keys are all that the lock is.
    try await lease.revoke()
  }
}

/// How a lock is asked for.
public struct LockRequest: Hashable, Sendable {
  /// How long it is kept when its holder is not heard of; a second at least.
  public var timeToLive: Duration
  /// How long to wait for it; in the order in which it was asked for.
  public var wait: Duration
  /// How many may have it at a time. All who ask must say the same.
  public var slots: Int
  /// What others read of whoever has it; with several slots nobody says anything.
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
