package import BinaryCodec
package import ClientProtocol
internal import Determinism

/// A web application's session state, shared by all instances of the application.
///
/// Stored as three keys on one lease: the value, the user name, and an entry in the user's session
/// index. They begin with the application's prefix, so key permissions separate applications.
package struct WebSession: Sendable {
  /// The length of a session ID in hexadecimal digits (128 bits).
  static let idLength = 32
  private static let directory = Array("websessions/".utf8)[...]
  private static let indexDirectory = Array("websessions-of/".utf8)[...]

  /// Empty for the namespace that all applications share.
  let prefix: Bytes
  package let id: Bytes
  /// Empty for an anonymous session.
  package let user: Bytes
  package var value: Bytes = []
  /// The revision at which `value` last changed.
  package var revision = Revision(0)

  static func newID(_ environment: any TimeAndRandomSource) -> Bytes {
    var digits: Bytes = []
    for _ in 0..<2 {
      let number = String(environment.randomNumber(), radix: 16)
      digits += String(repeating: "0", count: idLength / 2 - number.utf8.count).utf8
      digits += number.utf8
    }
    return digits
  }

  static func isID(_ text: Bytes) -> Bool {
    text.count == idLength && text.allSatisfy { Character(Unicode.Scalar($0)).isHexDigit }
  }

  var key: Bytes { prefix + Self.directory + id }
  var userKey: Bytes { key + "/user".utf8 }
  var keys: [Bytes] {
    [key, userKey] + (user.isEmpty ? [] : [Self.index(of: user, under: prefix).start + id])
  }

  /// Returns the key range that lists a user's session IDs. Slashes in the name are escaped, so
  /// that the range cannot overlap another user's.
  static func index(of user: Bytes, under prefix: Bytes) -> KeyRange {
    var name: Bytes = []
    for byte in user {
      switch byte {
      case UInt8(ascii: "/"): name += "%2F".utf8
      case UInt8(ascii: "%"): name += "%25".utf8
      case _: name.append(byte)
      }
    }
    return .prefix(prefix + indexDirectory + name + "/".utf8)
  }

  /// Replaces the session ID in `key` with `*`, because the ID is a bearer credential.
  package static func redacted(_ key: Bytes) -> Bytes {
    let start = key.indices.first {
      key[$0...].starts(with: directory) || key[$0...].starts(with: indexDirectory)
    }
    guard let start else { return key }
    let segments = key[start...].split(
      separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
    // Also redact range end keys that would reveal a session ID. Such a key contains the ID with
    // one byte appended or with its last digit incremented.
    let hidden = segments.map { segment -> Bytes in
      isID(segment.prefix(idLength - 1) + "0".utf8) ? [UInt8(ascii: "*")] : segment
    }
    return key[..<start] + Bytes(hidden.joined(separator: "/".utf8))
  }
}

/// Tracks when a dispatcher last renewed each web session, so that most page views need no write.
/// Not knowing of a renewal by another thread or node only causes an early one.
///
/// A session's lease lasts 9/8 of the session's TTL. An access renews the lease only if TTL/8 has
/// elapsed since the last renewal. At least one full TTL therefore remains after every access.
struct SessionRenewalTracker {
  private var due = ChunkedMap<LeaseID, Instant>()

  static func leaseTime(for timeToLive: UInt64) -> UInt64 {
    let maxTTL = UInt64(Int64.max / 1_000_000)
    let bounded = min(timeToLive, maxTTL - maxTTL / 8)
    return bounded + bounded / 8
  }

  func isDue(_ lease: LeaseID, at now: Instant) -> Bool { due[lease].map { $0 <= now } ?? true }

  mutating func recordRenewal(_ lease: LeaseID, leaseTime: UInt64, at now: Instant) {
    // Bound memory by clearing the table when it is full. That is safe: each session is merely
    // renewed early once.
    if due.count >= Limits.sessionRenewals { due = ChunkedMap() }
    due[lease] = now + .milliseconds(min(leaseTime / 9, Limits.renewalMilliseconds))
  }
}
