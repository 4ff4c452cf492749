internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism

/// A client of the multi-step APIs: locks, elections and web sessions. It sends one request at a
/// time and often disconnects before the response.
struct SimulatedLockAndSessionClient {
  enum Request {
    /// Acquires the named lock. `key` is the idempotency key, which a retry reuses.
    case lock(Bytes, timeToLive: UInt64, wait: TimeSpan, key: Bytes?)
    case unlock(LockGuard)
    case observe(Bytes, waitsForLeader: Bool)
    case createSession(value: Bytes, timeToLive: UInt64)
    case readSession(Bytes)
    case updateSession(Bytes, value: Bytes)
    case endSession(Bytes)
  }

  /// The expected state of the application's web session.
  struct ExpectedWebSession {
    let id: Bytes
    let timeToLive: UInt64
    var value: Bytes
    /// Values of writes that were never acknowledged, and so may be applied at any time.
    var uncertain: [Bytes] = []
    /// When the last successful request for this session started.
    var lastUse: Instant
    var mayBeEnded = false
    var isEnded = false
  }

  let index: Int
  let caller: Caller?
  /// Identifies the request in progress.
  var attempt: UInt64 = 0
  var lock: LockGuard?
  /// The locks that the client was granted, until their leases are seen to have ended.
  var grants: [LockAcquisition.Grant] = []
  /// A lock request whose result is unknown.
  var unfinished: Request?
  var session: ExpectedWebSession?

  /// A connection ID that is distinct from those of watchers and other clients.
  func connection(of attempt: UInt64) -> UInt64 { 1 << 61 | UInt64(index) << 40 | attempt }
}
