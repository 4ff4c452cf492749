internal import ClientProtocol

enum Limits {
  /// The scrypt cost for new passwords, as log2(N). With N = 2^14, r = 8 and p = 5, one hash takes
  /// 16 MiB and about 0.2 s of CPU time (OWASP Password Storage Cheat Sheet).
  static let cost: UInt8 = 14
  static let passes: UInt8 = 5
  /// The highest scrypt cost, as log2(N), accepted from a password record. One hash at this cost
  /// uses 64 MiB.
  static let maxCost: UInt8 = 16
  static let maxPasses: UInt8 = 16
  /// The maximum number of queued password hashing jobs. One thread drains a full queue in about a
  /// minute.
  static let queuedHashes = FairShare(limit: 256)
  /// The maximum number of password hashing threads. Each uses 16 MiB.
  static let hashThreads = 4
  /// The maximum number of verified credentials per cache, at about 300 bytes each. A password
  /// change invalidates that user's entries.
  static let cacheCapacity = 10_000
  static let cacheMilliseconds: UInt64 = 5 * 60_000
  /// How long a thread waits for a token's renewal to be applied before it sends another, in
  /// milliseconds.
  static let renewalRetry: UInt64 = 5000
  /// The maximum lengths of a password and of a login token, in bytes.
  static let password = 1024
  static let token = 1024
  /// Logins that one hash completes per event-loop iteration: about 2 ms of responses.
  static let loginBatch = 64
}
