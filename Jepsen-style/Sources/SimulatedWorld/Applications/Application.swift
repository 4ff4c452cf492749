internal import BinaryCodec
internal import ClientProtocol
internal import Determinism

/// A client of the services that take several steps: locks, elections and web sessions. It has one
/// request at a time, and often hangs up in the middle of it.
struct Application {
  enum Request {
    /// - Parameter key: the idempotency key, the same for a retry.
    case lock(Bytes, timeToLive: UInt64, wait: TimeSpan, key: Bytes?)
    case unlock(LockGuard)
    case observe(Bytes, waitsForLeader: Bool)
    case createSession(value: Bytes, timeToLive: UInt64)
    case readSession(Bytes)
    case updateSession(Bytes, value: Bytes)
    case endSession(Bytes)
  }

  /// What it may rely on about its web session.
  struct Session {
    let id: Bytes
    let timeToLive: UInt64
    var value: Bytes
    /// Values of writes that were never acknowledged, and so may be applied at any time.
    var uncertain: [Bytes] = []
    /// When the last use that succeeded began.
    var lastUse: Instant
    var mayBeEnded = false
    var isEnded = false
  }

  let index: Int
  let caller: Caller?
  /// Names the request in progress.
  var attempt: UInt64 = 0
  var lock: LockGuard?
  /// A request for a lock that has had no result.
  var unfinished: Request?
  var session: Session?

  /// Not the tag of a watcher or of another client.
  func connection(of attempt: UInt64) -> UInt64 { 1 << 61 | UInt64(index) << 40 | attempt }
}
