public import BinaryCodec

/// Limits on the keys under a prefix.
public struct Quota: Hashable, Sendable {
  /// The name of the lock with which nodes take turns to restart.
  package static let restartLock = "quoin/restart"

  public var prefix: Bytes
  /// The bytes of keys and values, including their retained history.
  public var size: UInt64?
  /// The number of keys that exist.
  public var keys: UInt64?
  /// Whether exceeding the limits is only reported.
  public var warnsOnly: Bool

  public init(prefix: Bytes, size: UInt64? = nil, keys: UInt64? = nil, warnsOnly: Bool = false) {
    (self.prefix, self.size, self.keys, self.warnsOnly) = (prefix, size, keys, warnsOnly)
  }

  /// Whether the quota has no limits. Setting such a quota removes the prefix's existing one.
  package var isUnlimited: Bool { size == nil && keys == nil }

  package func write(to writer: inout ByteWriter) {
    writer.write(sized: prefix)
    for limit in [size, keys] { writer.write(optional: limit) { $0.write($1) } }
    writer.write(warnsOnly)
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    // A copy, because a slice would keep the whole entry or snapshot chunk in memory.
    prefix = Array(try reader.readSized(limit: SizeLimits.keyBytes))[...]
    size = try reader.readBool() ? try reader.readUInt64() : nil
    keys = try reader.readBool() ? try reader.readUInt64() : nil
    warnsOnly = try reader.readBool()
  }
}

/// A quota and how much of it is used.
public struct QuotaUsage: Hashable, Sendable {
  public let quota: Quota
  public let size: UInt64
  public let keys: UInt64

  public init(_ quota: Quota, size: UInt64, keys: UInt64) {
    (self.quota, self.size, self.keys) = (quota, size, keys)
  }

  /// The used fraction of the limit that is closer to being reached.
  public var fraction: Double {
    [(size, quota.size), (keys, quota.keys)].map { used, limit in
      limit.map { $0 == 0 ? 1 : Double(used) / Double($0) } ?? 0
    }.max() ?? 0
  }
}

extension Bytes {
  /// A prefix for a message: quoted, clipped, and escaped as kvctl's arguments unless it is text.
  package var quotedPrefix: String {
    let plain = String(validating: prefix(200), as: UTF8.self).flatMap { text in
      text.unicodeScalars.contains { $0.value < 0x20 || 0x7f...0x9f ~= $0.value } ? nil : text
    }
    let escaped = prefix(200).lazy.map {
      0x20..<0x7f ~= $0
        ? String(UnicodeScalar($0))
        : "\\x" + String($0 >> 4, radix: 16) + String($0 & 15, radix: 16)
    }
    return "'\(plain ?? escaped.joined())'"
  }
}
