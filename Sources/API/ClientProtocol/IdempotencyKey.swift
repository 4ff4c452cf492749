public import BinaryCodec

/// A client-chosen key that makes a write apply only once, however often it is retried
/// (`Idempotency-Key`).
public struct IdempotencyKey: Hashable, Sendable {
  public var name: Bytes
  /// A hash of the operation, to detect reuse of the key for a different write.
  public var fingerprint: UInt64

  public init(name: Bytes, fingerprint: UInt64) {
    self.name = name
    self.fingerprint = fingerprint
  }

  /// - Parameter operation: The operation to compute the fingerprint from.
  public init(name: Bytes, of operation: Command.Operation) {
    // FNV-1a is platform-independent and strong enough to detect accidental reuse.
    var hash: UInt64 = 0xcbf2_9ce4_8422_2325
    for byte in Command(operation).encoded() { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
    self.init(name: name, fingerprint: hash)
  }
}

/// Makes a write conditional on still holding a lock (`If-Lock`). The state machine checks the
/// condition when it applies the write.
public struct LockGuard: Hashable, Sendable {
  public var name: Bytes
  /// The fencing token: the create revision of the holder's key, which increases with each new
  /// holder.
  public var token: Revision

  public init(name: Bytes, token: Revision) {
    self.name = name
    self.token = token
  }

  /// The key range of the lock's holders and waiters, in etcd's layout. They queue by create
  /// revision.
  public var places: KeyRange { .prefix(name + Array("/".utf8)) }

  /// Returns whether `key`, which starts with this lock's prefix, represents one of its holders or
  /// waiters. Keys of a nested lock `a/b` do not belong to lock `a`.
  public func isPlace(_ key: some Collection<UInt8>) -> Bool {
    !key.dropFirst(name.count + 1).contains(UInt8(ascii: "/"))
  }

  /// Returns the maximum number of concurrent lock holders, stored as `slots=N` in the value of the
  /// lock's oldest key. Defaults to 1.
  public static func slots(_ value: Bytes) -> Int {
    let text = String(decoding: value, as: UTF8.self)
    guard text.hasPrefix("slots="), let count = Int(text.dropFirst(6)), count > 0 else { return 1 }
    return count
  }
}

/// Atomically adds to an integer that is stored as decimal text.
public struct Increment: Hashable, Sendable {
  public var key: Bytes
  public var amount: Int64

  public init(key: Bytes, amount: Int64) {
    self.key = key
    self.amount = amount
  }
}

/// The status of a write that was sent with an `IdempotencyKey`.
public enum IdempotentWriteStatus: Hashable, Sendable {
  /// The write was applied at this revision.
  case applied(Revision)
  /// The write was not applied and never will be: a delayed duplicate is rejected.
  case notApplied
  /// No write with this key has been applied so far, but one may still arrive.
  case unknown
  /// The write is older than the retention period, so its record may have expired.
  case forgotten
}

extension IdempotentWriteStatus {
  var parts: (code: UInt8, number: UInt64) {
    switch self {
    case .applied(let revision): (1, revision.number)
    case .notApplied: (2, 0)
    case .unknown: (3, 0)
    case .forgotten: (4, 0)
    }
  }

  func write(to writer: inout ByteWriter) {
    writer.write(parts.code)
    writer.write(parts.number)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    let number = try reader.readUInt64()
    guard code == 1 || number == 0 else {
      throw .inconsistent("an operation that was not applied has a revision")
    }
    switch code {
    case 1: self = .applied(Revision(number))
    case 2: self = .notApplied
    case 3: self = .unknown
    case 4: self = .forgotten
    default: throw .unknown("operation outcome", value: UInt64(code))
    }
  }
}
