internal import NIOCore

enum Limits {
  /// Cost of one guess at a password: scrypt with N = 2^14, r = 8, p = 5 takes 16 MiB and some
  /// 0.2 s of a processor (OWASP, Password Storage Cheat Sheet).
  static let cost: UInt8 = 14
  static let passes: UInt8 = 5
  /// The highest scrypt cost accepted from a password record: 64 MiB.
  static let maxCost: UInt8 = 16
  static let maxPasses: UInt8 = 16
  /// Different passwords that wait to be hashed: with one thread, the last waits for about a
  /// minute.
  static let maxQueuedHashes = 256
  /// Each hashing thread uses 16 MiB.
  static let hashThreads = 4
  /// Verified credentials to cache, at about 200 bytes each. A password change invalidates them
  /// early.
  static let cacheCapacity = 10_000
  static let cacheLifetime = TimeAmount.minutes(5)
  /// A token is valid for a working day.
  static let tokenMilliseconds: UInt64 = 12 * 3_600_000
  /// Longest password and token, in bytes.
  static let password = 1024
  static let token = 1024
}
