public import BinaryCodec

/// The binary encoding of a command:
///
/// ```
/// flags u8 (1 session, 2 idempotency key, 4 lock, 8 caller, 16 forwarded)
/// | [forwarded write ID] | [caller]
/// | [session u64 | sequence u64] | [name, sized | fingerprint u64]
/// | [lock, sized | token u64] | operation u8 | operation fields
/// ```
extension Command: BinaryCoded {
  enum WireFlag {
    static let hasSession: UInt8 = 1
    static let hasIdempotencyKey: UInt8 = 2
    static let hasLock: UInt8 = 4
    static let hasCaller: UInt8 = 8
    static let isForwarded: UInt8 = 16
  }

  private enum WireTag {
    static let put: UInt8 = 1
    static let delete: UInt8 = 2
    static let transaction: UInt8 = 3
    static let compact: UInt8 = 4
    static let session: UInt8 = 5
    static let lease: UInt8 = 6
    static let add: UInt8 = 7
    static let settle: UInt8 = 8
    static let putWithTTL: UInt8 = 9
    static let releaseLock: UInt8 = 10
    static let authChanges: UInt8 = 11
    static let raiseRevision: UInt8 = 12
    static let quota: UInt8 = 13
    static let serviceAddress: UInt8 = 32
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
    case .add(let increment): 30 + increment.key.count
    case .settle(let name, _): 30 + name.count
    case .service(let operation): 18 + operation.encodedSize
    case .auth(let changes): 18 + 128 * changes.count
    case .quota(let quota): 41 + quota.prefix.count
    }
  }

  public func write(to writer: inout ByteWriter) {
    writer.write(
      (stamp == nil ? 0 : WireFlag.hasSession) | (key == nil ? 0 : WireFlag.hasIdempotencyKey)
        | (lock == nil ? 0 : WireFlag.hasLock) | (caller == nil ? 0 : WireFlag.hasCaller)
        | (forwardedID == nil ? 0 : WireFlag.isForwarded))
    forwardedID?.write(to: &writer)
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
    writeOperation(to: &writer)
  }

  private func writeOperation(to writer: inout ByteWriter) {
    switch operation {
    case .put(let put):
      writer.write(WireTag.put)
      put.write(to: &writer)
    case .delete(let delete):
      writer.write(WireTag.delete)
      delete.write(to: &writer)
    case .transaction(let transaction):
      writer.write(WireTag.transaction)
      transaction.write(to: &writer)
    case .compact(let revision):
      writer.write(WireTag.compact)
      writer.write(revision.number)
    case .raiseRevision(let revision):
      writer.write(WireTag.raiseRevision)
      writer.write(revision.number)
    case .session(let operation):
      writer.write(WireTag.session)
      operation.write(to: &writer)
    case .lease(let operation):
      writer.write(WireTag.lease)
      operation.write(to: &writer)
    case .release(let lock):
      writer.write(WireTag.releaseLock)
      lock.write(to: &writer)
    case .putFor(let put, let timeToLive):
      writer.write(WireTag.putWithTTL)
      writer.write(timeToLive)
      put.write(to: &writer)
    case .add(let increment):
      writer.write(WireTag.add)
      writer.write(sized: increment.key)
      writer.write(UInt64(bitPattern: increment.amount))
    case .settle(let name, let sentAgo):
      writer.write(WireTag.settle)
      writer.write(sized: name)
      writer.write(sentAgo)
    case .service(let operation):
      writer.write(WireTag.serviceAddress)
      operation.write(to: &writer)
    case .auth(let changes):
      writer.write(WireTag.authChanges)
      changes.write(to: &writer)
    case .quota(let quota):
      writer.write(WireTag.quota)
      quota.write(to: &writer)
    }
  }

  public init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let flags = try reader.readUInt8()
    guard
      flags <= WireFlag.hasSession | WireFlag.hasIdempotencyKey | WireFlag.hasLock
        | WireFlag.hasCaller | WireFlag.isForwarded
    else {
      throw .unknown("flags of a command", value: UInt64(flags))
    }
    let forwardedID = flags & WireFlag.isForwarded == 0 ? nil : try ForwardedWriteID(from: &reader)
    let caller = flags & WireFlag.hasCaller == 0 ? nil : try Caller(from: &reader)
    var sessionSequence: SessionSequence?
    if flags & WireFlag.hasSession != 0 {
      sessionSequence = SessionSequence(
        session: try reader.readUInt64(), sequence: try reader.readUInt64())
    }
    var key: IdempotencyKey?
    if flags & WireFlag.hasIdempotencyKey != 0 {
      key = IdempotencyKey(
        name: try reader.readSized(limit: Limits.name), fingerprint: try reader.readUInt64())
    }
    var lock: LockGuard?
    if flags & WireFlag.hasLock != 0 {
      lock = try LockGuard(from: &reader)
    }
    let operation = try Self.readOperation(from: &reader)
    if case .session = operation, flags & ~(WireFlag.hasCaller | WireFlag.isForwarded) != 0 {
      throw .inconsistent("a session operation carries options that it does not support")
    }
    self.init(operation, stamp: sessionSequence, key: key, lock: lock, caller: caller)
    self.forwardedID = forwardedID
  }

  /// Returns the transaction in an encoded command if it is read-only and therefore needs no log
  /// entry. A transaction with an idempotency key, a session or a lock is always logged.
  package static func readOnlyTransaction(in bytes: Bytes) -> Transaction? {
    guard operationCodeIfNoFlags(of: bytes) == WireTag.transaction,
      case .transaction(let transaction)? = (try? Command(decoding: bytes))?.operation,
      transaction.isReadOnly
    else { return nil }
    return transaction
  }

  /// Returns whether an encoded command is a put without a session, idempotency key, lock or
  /// caller. Checking the bytes avoids the copy that matching on a decoded command makes.
  package static func isPlainPut(_ bytes: Bytes) -> Bool {
    if let code = operationCodeIfNoFlags(of: bytes) { return code == WireTag.put }
    let offset = prefixSize + ForwardedWriteID.encodedSize
    return bytes.count > offset && bytes[bytes.startIndex + 1] == WireFlag.isForwarded
      && bytes[bytes.startIndex + offset] == WireTag.put
  }

  /// Returns the operation's wire tag (the third byte, after the format version and the flags), or
  /// nil if any flag is set.
  private static func operationCodeIfNoFlags(of bytes: Bytes) -> UInt8? {
    bytes.count > 2 && bytes[bytes.startIndex + 1] == 0 ? bytes[bytes.startIndex + 2] : nil
  }

  private static func readOperation(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> Operation {
    let code = try reader.readUInt8()
    switch code {
    case WireTag.put: return .put(try Put(from: &reader))
    case WireTag.delete: return .delete(try Delete(from: &reader))
    case WireTag.transaction:
      var budget = Limits.steps
      return .transaction(try Transaction(from: &reader, nesting: 1, budget: &budget))
    case WireTag.compact: return .compact(Revision(try reader.readUInt64()))
    case WireTag.raiseRevision: return .raiseRevision(Revision(try reader.readUInt64()))
    case WireTag.session: return .session(try SessionOperation(from: &reader))
    case WireTag.lease: return .lease(try LeaseOperation(from: &reader))
    case WireTag.releaseLock: return .release(try LockGuard(from: &reader))
    case WireTag.putWithTTL:
      let timeToLive = try reader.readUInt64()
      return .putFor(try Put(from: &reader), timeToLive: timeToLive)
    case WireTag.add:
      let key = try reader.readSized(limit: Limits.bytes)
      return .add(Increment(key: key, amount: Int64(bitPattern: try reader.readUInt64())))
    case WireTag.settle:
      let name = try reader.readSized(limit: Limits.name)
      return .settle(name, sentAgo: try reader.readUInt64())
    case WireTag.serviceAddress: return .service(try ServiceAddressOperation(from: &reader))
    case WireTag.authChanges: return .auth(try [AuthChange](from: &reader))
    case WireTag.quota: return .quota(try Quota(from: &reader))
    default: throw .unknown("operation", value: UInt64(code))
    }
  }
}

extension LockGuard {
  func write(to writer: inout ByteWriter) {
    writer.write(sized: name)
    writer.write(token.number)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    self.init(
      name: try reader.readSized(limit: Limits.name), token: Revision(try reader.readUInt64()))
  }
}

extension Put {
  private enum WireFlag {
    static let wantsPrevious: UInt8 = 1
    static let hasOrigin: UInt8 = 2
  }

  var encodedSize: Int { (origin == nil ? 18 : 34) + key.count + value.count }

  func write(to writer: inout ByteWriter) {
    lease.write(to: &writer)
    writer.write(
      (wantsPrevious ? WireFlag.wantsPrevious : 0) | (origin == nil ? 0 : WireFlag.hasOrigin))
    writer.write(sized: key)
    writer.write(sized: value)
    guard let origin else { return }
    writer.write(origin.createRevision.number)
    writer.write(origin.version)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let lease = try LeaseID?(from: &reader)
    let flags = try reader.readUInt8()
    guard flags <= WireFlag.wantsPrevious | WireFlag.hasOrigin else {
      throw .unknown("flags of a put", value: UInt64(flags))
    }
    self.init(
      key: try reader.readSized(limit: Limits.bytes),
      value: try reader.readSized(limit: Limits.bytes), lease: lease,
      wantsPrevious: flags & WireFlag.wantsPrevious != 0)
    guard flags & WireFlag.hasOrigin != 0 else { return }
    origin = ImportedKeyMetadata(
      createRevision: Revision(try reader.readUInt64()), version: try reader.readUInt64())
  }
}

extension Delete {
  func write(to writer: inout ByteWriter) {
    writer.write(wantsPrevious)
    range.write(to: &writer)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let wantsPrevious = try reader.readBool()
    self.init(range: try KeyRange(from: &reader), wantsPrevious: wantsPrevious)
  }
}

extension SessionOperation {
  private enum WireTag {
    static let open: UInt8 = 1
    static let renew: UInt8 = 2
    static let close: UInt8 = 3
  }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .open(let timeToLive):
      writer.write(WireTag.open)
      writer.write(timeToLive)
    case .renew(let session):
      writer.write(WireTag.renew)
      writer.write(session)
    case .close(let session):
      writer.write(WireTag.close)
      writer.write(session)
    }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    let number = try reader.readUInt64()
    switch code {
    case WireTag.open: self = .open(timeToLive: number)
    case WireTag.renew: self = .renew(number)
    case WireTag.close: self = .close(number)
    default: throw .unknown("session operation", value: UInt64(code))
    }
  }
}
