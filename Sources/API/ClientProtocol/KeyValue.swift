public import BinaryCodec

/// A store-wide version: every write transaction gets the next one. A new store is at revision 1,
/// as in etcd v3's data model.
public struct Revision: Comparable, Hashable, Sendable {
  public let number: UInt64

  @inlinable public init(_ number: UInt64) { self.number = number }
  @inlinable public static func < (a: Revision, b: Revision) -> Bool { a.number < b.number }
  @inlinable public var next: Revision { Revision(number + 1) }
}

/// Identifies a lease that keys can be attached to.
public struct LeaseID: Comparable, Hashable, Sendable {
  public let number: UInt64

  @inlinable public init(_ number: UInt64) { self.number = number }
  @inlinable public static func < (a: LeaseID, b: LeaseID) -> Bool { a.number < b.number }
}

/// A key with its value and metadata at some revision.
public struct KeyValue: Hashable, Sendable {
  public let key: Bytes
  /// Empty in a keys-only read.
  public let value: Bytes
  /// The revision that created the key (since its last deletion).
  public let createRevision: Revision
  /// The revision that last modified the key.
  public let modRevision: Revision
  /// The number of writes since the key was created, starting at 1.
  public let version: UInt64
  public let lease: LeaseID?

  public init(
    key: Bytes, value: Bytes, createRevision: Revision, modRevision: Revision, version: UInt64,
    lease: LeaseID?
  ) {
    self.key = key
    self.value = value
    self.createRevision = createRevision
    self.modRevision = modRevision
    self.version = version
    self.lease = lease
  }
}

/// A contiguous range of keys in byte order.
public struct KeyRange: Hashable, Sendable {
  /// The upper bound of a key range.
  public enum End: Hashable, Sendable {
    /// The range contains only the key `start`.
    case single
    /// The range extends from `start` up to, but not including, the given key.
    case before(Bytes)
    /// The range contains `start` and all greater keys.
    case unbounded
  }

  public let start: Bytes
  public let end: End

  public init(start: Bytes, end: End) {
    self.start = start
    self.end = end
  }

  /// The range of one key, whether it exists or not.
  public static func key(_ key: Bytes) -> KeyRange { KeyRange(start: key, end: .single) }
  /// The entire key space.
  public static let all = KeyRange(start: [], end: .unbounded)

  /// Every key that begins with `prefix`; all keys when it is empty.
  public static func prefix(_ prefix: Bytes) -> KeyRange {
    guard let last = prefix.lastIndex(where: { $0 != 0xff }) else {
      return KeyRange(start: prefix, end: .unbounded)
    }
    var bound = Array(prefix[prefix.startIndex...last])
    bound[bound.count - 1] += 1
    return KeyRange(start: prefix, end: .before(bound[...]))
  }
}
