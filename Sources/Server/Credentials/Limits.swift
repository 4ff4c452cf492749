internal import NIOCore

enum Limits {
  /// Cost of one guess at a password: scrypt with N = 2^14, r = 8, p = 5 takes 16 MiB and some
  /// 0.2 s of a processor (OWASP, Password Storage Cheat Sheet).
  static let cost: UInt8 = 14
  static let passes: UInt8 = 5
  /// What a record may ask of a node at most: 64 MiB.
  static let costMost: UInt8 = 16
  static let passesMost: UInt8 = 16
  /// Different passwords that wait to be hashed: with one thread, the last waits for about a
  /// minute.
  static let waiting = 256
  /// Each takes 16 MiB while it hashes.
  static let hashThreads = 4
  /// Proofs that are remembered, some 200 bytes each, and for how long. A new password ends them
  /// before their time.
  static let remembered = 10_000
  static let memory = TimeAmount.minutes(5)
  /// How long a token lets its bearer in: a working day.
  static let tokenMilliseconds: UInt64 = 12 * 3_600_000
  /// Longest password and token, in bytes.
  static let password = 1024
  static let token = 1024
}
