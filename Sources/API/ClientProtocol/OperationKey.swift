public import BinaryCodec

/// A client's name for one write, under which it is done once however often it is sent
/// (`Idempotency-Key`).
public struct OperationKey: Hashable, Sendable {
  public var name: Bytes
  /// Of what was asked: the same name for another write is a mistake.
  public var fingerprint: UInt64

  public init(name: Bytes, fingerprint: UInt64) {
    self.name = name
    self.fingerprint = fingerprint
  }

  /// - Parameter operation: what is to be done once.
  public init(name: Bytes, of operation: Command.Operation) {
    // FNV-1a: the same on every machine, and good enough to notice a mistake.
    var hash: UInt64 = 0xcbf2_9ce4_8422_2325
    for byte in Command(operation).encoded() { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
    self.init(name: name, fingerprint: hash)
  }
}

/// The lock that a write relies on, and which of its holders the writer is. The store judges it at
/// the write's place in the log (`If-Lock`).
public struct LockGuard: Hashable, Sendable {
  public var name: Bytes
  /// Grows from holder to holder: the revision that created the holder's key.
  public var token: Revision

  public init(name: Bytes, token: Revision) {
    self.name = name
    self.token = token
  }

  /// Where those who want the lock stand, in the order in which they came: etcd's layout.
  public var places: KeyRange { .prefix(name + Array("/".utf8)) }

  /// Whether a key among `places` is one: those of the lock `a/b` are no places of the lock `a`.
  public func isPlace(_ key: some Collection<UInt8>) -> Bool {
    !key.dropFirst(name.count + 1).contains(UInt8(ascii: "/"))
  }

  /// How many may hold a lock at a time, as the value of its first place says; 1 if it says
  /// nothing.
  public static func slots(_ value: Bytes) -> Int {
    let text = String(decoding: value, as: UTF8.self)
    guard text.hasPrefix("slots="), let count = Int(text.dropFirst(6)), count > 0 else { return 1 }
    return count
  }
}

/// Adds to a number that is kept as decimal text, in one step.
public struct Addition: Hashable, Sendable {
  public var key: Bytes
  public var amount: Int64

  public init(key: Bytes, amount: Int64) {
    self.key = key
    self.amount = amount
  }
}

/// What is known of a write that was sent under an `OperationKey`.
public enum OperationFate: Hashable, Sendable {
  /// It was done, at this revision.
  case applied(Revision)
  /// It was not done, and never will be: a copy that comes late is refused.
  case notApplied
  /// Nothing came under that name so far; it may still come.
  case unknown
  /// It may have been forgotten: it was first sent longer ago than the store remembers.
  case forgotten
}

extension OperationFate {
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

  init(from reader: inout ByteReader) throws(DecodingFault) {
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
