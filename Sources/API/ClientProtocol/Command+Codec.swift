public import BinaryCodec

/// ```
/// flags u8 (1 stamped, 2 named, 4 guarded by a lock, 8 signed) | [caller]
/// | [session u64 | sequence u64]
/// | [name, sized | fingerprint u64] | [lock, sized | token u64] | operation u8 | its fields
/// ```
extension Command: BinaryCoded {
  enum Flag {
    static let stamped: UInt8 = 1
    static let named: UInt8 = 2
    static let guarded: UInt8 = 4
    static let signed: UInt8 = 8
  }

  private enum Code {
    static let put: UInt8 = 1
    static let delete: UInt8 = 2
    static let transaction: UInt8 = 3
    static let compact: UInt8 = 4
    static let session: UInt8 = 5
    static let lease: UInt8 = 6
    static let add: UInt8 = 7
    static let settle: UInt8 = 8
    static let putFor: UInt8 = 9
    static let release: UInt8 = 10
    static let rights: UInt8 = 11
    static let raiseRevision: UInt8 = 12
    static let service: UInt8 = 32
  }

  public var encodedSize: Int {
    switch operation {
    case .put(let put): 18 + put.encodedSize
    case .delete(let delete): 19 + delete.range.encodedSize
    case .transaction(let transaction): 18 + transaction.encodedSize
    case .compact, .raiseRevision, .session: 27
    case .lease(let operation): 18 + operation.encodedSize
    case .release(let lock): 30 + lock.name.count
    case .putFor(let put, _): 26 + put.encodedSize
    case .add(let addition): 30 + addition.key.count
    case .settle(let name, _): 30 + name.count
    case .service(let operation): 18 + operation.encodedSize
    case .rights(let changes): 18 + 128 * changes.count
    }
  }

  public func write(to writer: inout ByteWriter) {
    writer.write(
      (stamp == nil ? 0 : Flag.stamped) | (key == nil ? 0 : Flag.named)
        | (lock == nil ? 0 : Flag.guarded) | (caller == nil ? 0 : Flag.signed))
    caller?.write(to: &writer)
    if let stamp {
      writer.write(stamp.session)
      writer.write(stamp.sequence)
    }
    if let key {
      writer.write(sized: key.name)
      writer.write(key.fingerprint)
    }
    lock?.write(to: &writer)
    switch operation {
    case .put(let put):
      writer.write(Code.put)
      put.write(to: &writer)
    case .delete(let delete):
      writer.write(Code.delete)
      delete.write(to: &writer)
    case .transaction(let transaction):
      writer.write(Code.transaction)
      transaction.write(to: &writer)
    case .compact(let revision):
      writer.write(Code.compact)
      writer.write(revision.number)
    case .raiseRevision(let revision):
      writer.write(Code.raiseRevision)
      writer.write(revision.number)
    case .session(let operation):
      writer.write(Code.session)
      operation.write(to: &writer)
    case .lease(let operation):
      writer.write(Code.lease)
      operation.write(to: &writer)
    case .release(let lock):
      writer.write(Code.release)
      lock.write(to: &writer)
    case .putFor(let put, let timeToLive):
      writer.write(Code.putFor)
      writer.write(timeToLive)
      put.write(to: &writer)
    case .add(let addition):
      writer.write(Code.add)
      writer.write(sized: addition.key)
      writer.write(UInt64(bitPattern: addition.amount))
    case .settle(let name, let sentAgo):
      writer.write(Code.settle)
      writer.write(sized: name)
      writer.write(sentAgo)
    case .service(let operation):
      writer.write(Code.service)
      operation.write(to: &writer)
    case .rights(let changes):
      writer.write(Code.rights)
      changes.write(to: &writer)
    }
  }

  public init(from reader: inout ByteReader) throws(DecodingFault) {
    let flags = try reader.readUInt8()
    guard flags <= Flag.stamped | Flag.named | Flag.guarded | Flag.signed else {
      throw .unknown("flags of a command", value: UInt64(flags))
    }
    let caller = flags & Flag.signed == 0 ? nil : try Caller(from: &reader)
    var stamp: SessionStamp?
    if flags & Flag.stamped != 0 {
      stamp = SessionStamp(
        session: try reader.readUInt64(), sequence: try reader.readUInt64())
    }
    var key: OperationKey?
    if flags & Flag.named != 0 {
      key = OperationKey(
        name: try reader.readSized(limit: Limits.name), fingerprint: try reader.readUInt64())
    }
    var lock: LockGuard?
    if flags & Flag.guarded != 0 {
      lock = try LockGuard(from: &reader)
    }
    let operation = try Self.readOperation(from: &reader)
    if case .session = operation, flags & ~Flag.signed != 0 {
      throw .inconsistent("a session operation carries options that it does not support")
    }
    self.init(operation, stamp: stamp, key: key, lock: lock, caller: caller)
  }

  /// The transaction in an encoded command, if it cannot write and so needs no log entry. One with
  /// an idempotency key, a session or a lock is logged all the same.
  package static func readOnlyTransaction(in bytes: Bytes) -> Transaction? {
    guard plainCode(of: bytes) == Code.transaction,
      case .transaction(let transaction)? = (try? Command(decoding: bytes))?.operation,
      transaction.isReadOnly
    else { return nil }
    return transaction
  }

  /// Whether an encoded command is a put and nothing else. Cheaper than inspecting a decoded one,
  /// which copies it.
  package static func isPlainPut(_ bytes: Bytes) -> Bool { plainCode(of: bytes) == Code.put }

  /// The code of the operation, which follows the format version and the flags, if no flag is set.
  private static func plainCode(of bytes: Bytes) -> UInt8? {
    bytes.count > 2 && bytes[bytes.startIndex + 1] == 0 ? bytes[bytes.startIndex + 2] : nil
  }

  private static func readOperation(
    from reader: inout ByteReader
  ) throws(DecodingFault) -> Operation {
    let code = try reader.readUInt8()
    switch code {
    case Code.put: return .put(try Put(from: &reader))
    case Code.delete: return .delete(try Delete(from: &reader))
    case Code.transaction:
      var budget = Limits.steps
      return .transaction(try Transaction(from: &reader, nesting: 1, budget: &budget))
    case Code.compact: return .compact(Revision(try reader.readUInt64()))
    case Code.raiseRevision: return .raiseRevision(Revision(try reader.readUInt64()))
    case Code.session: return .session(try SessionOperation(from: &reader))
    case Code.lease: return .lease(try LeaseOperation(from: &reader))
    case Code.release: return .release(try LockGuard(from: &reader))
    case Code.putFor:
      let timeToLive = try reader.readUInt64()
      return .putFor(try Put(from: &reader), timeToLive: timeToLive)
    case Code.add:
      let key = try reader.readSized(limit: Limits.bytes)
      return .add(Addition(key: key, amount: Int64(bitPattern: try reader.readUInt64())))
    case Code.settle:
      let name = try reader.readSized(limit: Limits.name)
      return .settle(name, sentAgo: try reader.readUInt64())
    case Code.service: return .service(try ServiceOperation(from: &reader))
    case Code.rights: return .rights(try [RightsChange](from: &reader))
    default: throw .unknown("operation", value: UInt64(code))
    }
  }
}

extension LockGuard {
  func write(to writer: inout ByteWriter) {
    writer.write(sized: name)
    writer.write(token.number)
  }

  init(from reader: inout ByteReader) throws(DecodingFault) {
    self.init(
      name: try reader.readSized(limit: Limits.name), token: Revision(try reader.readUInt64()))
  }
}

extension Put {
  private enum Flag {
    static let wantsPrevious: UInt8 = 1
    static let hasOrigin: UInt8 = 2
  }

  var encodedSize: Int { (origin == nil ? 18 : 34) + key.count + value.count }

  func write(to writer: inout ByteWriter) {
    lease.write(to: &writer)
    writer.write((wantsPrevious ? Flag.wantsPrevious : 0) | (origin == nil ? 0 : Flag.hasOrigin))
    writer.write(sized: key)
    writer.write(sized: value)
    guard let origin else { return }
    writer.write(origin.createRevision.number)
    writer.write(origin.version)
  }

  init(from reader: inout ByteReader) throws(DecodingFault) {
    let lease = try LeaseID?(from: &reader)
    let flags = try reader.readUInt8()
    guard flags <= Flag.wantsPrevious | Flag.hasOrigin else {
      throw .unknown("flags of a put", value: UInt64(flags))
    }
    self.init(
      key: try reader.readSized(limit: Limits.bytes),
      value: try reader.readSized(limit: Limits.bytes), lease: lease,
      wantsPrevious: flags & Flag.wantsPrevious != 0)
    guard flags & Flag.hasOrigin != 0 else { return }
    origin = KeyOrigin(
      createRevision: Revision(try reader.readUInt64()), version: try reader.readUInt64())
  }
}

extension Delete {
  func write(to writer: inout ByteWriter) {
    writer.write(wantsPrevious)
    range.write(to: &writer)
  }

  init(from reader: inout ByteReader) throws(DecodingFault) {
    let wantsPrevious = try reader.readBool()
    self.init(range: try KeyRange(from: &reader), wantsPrevious: wantsPrevious)
  }
}

extension SessionOperation {
  private enum Code {
    static let open: UInt8 = 1
    static let renew: UInt8 = 2
    static let close: UInt8 = 3
  }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .open(let timeToLive):
      writer.write(Code.open)
      writer.write(timeToLive)
    case .renew(let session):
      writer.write(Code.renew)
      writer.write(session)
    case .close(let session):
      writer.write(Code.close)
      writer.write(session)
    }
  }

  init(from reader: inout ByteReader) throws(DecodingFault) {
    let code = try reader.readUInt8()
    let number = try reader.readUInt64()
    switch code {
    case Code.open: self = .open(timeToLive: number)
    case Code.renew: self = .renew(number)
    case Code.close: self = .close(number)
    default: throw .unknown("session operation", value: UInt64(code))
    }
  }
}
