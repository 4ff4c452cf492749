internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// The serialized form of a store, before framing and compression. Equal states always produce
/// equal bytes.
///
///     magic "QKVS" | version u8 | [level u8]
///     revision u64 | compacted u64 | applied index u64 | applied time u64
///     tables, by tag: tag u8 | version u8 | item count u32 | items, each with a u32 length
///     0 end of the tables
///     records, by key and then revision:
///       1 live, 2 superseded   key | mod u64 | value | create u64 | version u64 | lease u64
///       3 tombstone            key | mod u64
///       tag flags from level 4: 16 if order u16 follows mod, 32 if the version is imported
///     4 once per range deletion, followed by its records
///     0 end | live records u64 | history records u64 | state hash u64
///
/// Feature level 1 uses version 2, which replaces the tables with a session count (u32), the
/// sessions and the VIP claims, without tags or lengths.
///
/// Integers are little-endian; keys and values have a 32-bit length. Compacted versions that are
/// not yet freed are included, so that a restored store drops them at the same entries as its
/// source.
enum SnapshotFormat {
  static let magic: [UInt8] = Array("QKVS".utf8)
  /// The format version used at feature level 1, which older builds can read.
  static let legacyVersion: UInt8 = 2
  static let version: UInt8 = 3
  static let endOfTables: UInt8 = 0

  static func version(at level: FeatureLevel) -> UInt8 { level > .first ? version : legacyVersion }

  enum RecordTag {
    static let end: UInt8 = 0
    static let live: UInt8 = 1
    static let superseded: UInt8 = 2
    static let tombstone: UInt8 = 3
    static let deletion: UInt8 = 4
    static let hasOrder: UInt8 = 16
    static let isImported: UInt8 = 32
  }

  enum CachedResponseTag {
    static let none: UInt8 = 0
    static let encoded: UInt8 = 1
    static let tooLarge: UInt8 = 2
    /// Marks a session that belongs to a user. The user name is encoded next, followed by the
    /// actual response tag.
    static let owned: UInt8 = 3
  }

  /// Encodes a session:
  ///
  ///     id u64 | time to live u64 | last use u64 | last sequence u64 | [3 | owner] |
  ///     response u8 (0 none, 1 bytes, 2 revision u64)
  static func write(_ session: ClientSessionState, to writer: inout ByteWriter) {
    writer.write(session.id)
    writer.write(session.timeToLive)
    writer.write(session.lastUse.milliseconds)
    writer.write(session.lastSequence)
    if let owner = session.owner {
      writer.write(CachedResponseTag.owned)
      writer.write(text: owner)
    }
    switch session.response {
    case nil: writer.write(CachedResponseTag.none)
    case .encoded(let bytes):
      writer.write(CachedResponseTag.encoded)
      writer.write(sized: bytes)
    case .tooLarge(let revision):
      writer.write(CachedResponseTag.tooLarge)
      writer.write(revision.number)
    }
  }

  static func readSession(from reader: inout ByteReader) throws(BinaryDecodingError)
    -> ClientSessionState
  {
    var session = ClientSessionState(
      id: try reader.readUInt64(), timeToLive: try reader.readUInt64(),
      lastUse: LogTime(milliseconds: try reader.readUInt64()))
    session.lastSequence = try reader.readUInt64()
    var tag = try reader.readUInt8()
    if tag == CachedResponseTag.owned {
      session.owner = try reader.readText(limit: Limits.authNameBytes)
      tag = try reader.readUInt8()
    }
    switch tag {
    case CachedResponseTag.none: session.response = nil
    case CachedResponseTag.encoded:
      let bytes = try reader.readSized(limit: Limits.responseBytes)
      do {
        _ = try CommandResult(decoding: bytes)
      } catch {
        throw .inconsistent("a stored response is corrupt: \(error)")
      }
      session.response = .encoded(Array(bytes))
    case CachedResponseTag.tooLarge:
      session.response = .tooLarge(Revision(try reader.readUInt64()))
    default: throw .unknown("answer", value: UInt64(tag))
    }
    return session
  }

  /// Encodes the history of virtual IP claims:
  ///
  ///     history.forgotten u64 | claim count u32 | for each claim, in term order:
  ///     term u64 | claim (version 1) | claimed u64 | held u8 [u64] | released u8 [u64]
  ///
  /// From feature level 5, `held` is 2 if the downtime (u64) follows its time.
  static func write(_ history: VIPClaimHistory, to writer: inout ByteWriter) {
    writer.write(history.forgotten.nanoseconds)
    writer.write(UInt32(history.entries.count))
    for entry in history.entries {
      writer.write(entry.term.number)
      entry.claim.write(to: &writer)
      writer.write(entry.claimedAt.milliseconds)
      writer.write(UInt8(entry.heldAt == nil ? 0 : entry.downtime == nil ? 1 : 2))
      if let time = entry.heldAt {
        writer.write(time.milliseconds)
        if let downtime = entry.downtime { writer.write(downtime.nanoseconds) }
      }
      writer.write(entry.releasedAt != nil)
      if let time = entry.releasedAt { writer.write(time.milliseconds) }
    }
  }

  static func readClaimHistory(from reader: inout ByteReader) throws(BinaryDecodingError)
    -> VIPClaimHistory
  {
    let forgotten = TimeSpan(nanoseconds: try reader.readUInt64())
    var entries: [VIPClaimHistory.Entry] = []
    for _ in 0..<(try reader.readCount(limit: Limits.claims)) {
      let term = Term(try reader.readUInt64())
      guard term > entries.last?.term ?? .zero else {
        throw .inconsistent("claims of the virtual IP are not in order")
      }
      let claim = try VIPClaim(from: &reader)
      let claimedAt = LogTime(milliseconds: try reader.readUInt64())
      let held = try reader.readUInt8()
      guard held <= 2 else { throw .unknown("flag", value: UInt64(held)) }
      let heldAt = held > 0 ? LogTime(milliseconds: try reader.readUInt64()) : nil
      let downtime = held > 1 ? TimeSpan(nanoseconds: try reader.readUInt64()) : nil
      var entry = VIPClaimHistory.Entry(
        term: term, claim: claim, claimedAt: claimedAt, heldAt: heldAt,
        releasedAt: try readTime(from: &reader))
      entry.downtime = downtime
      entries.append(entry)
    }
    return VIPClaimHistory(entries: entries, forgotten: forgotten)
  }

  private static func readTime(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> LogTime? {
    guard try reader.readBool() else { return nil }
    return LogTime(milliseconds: try reader.readUInt64())
  }

  static func write(_ record: VersionRecord, isNewest: Bool, to writer: inout ByteWriter) {
    let info = record.info
    let tag =
      info.isTombstone ? RecordTag.tombstone : isNewest ? RecordTag.live : RecordTag.superseded
    let flags =
      (info.order == 0 ? 0 : RecordTag.hasOrder)
      | (info.versionEncoding == .imported ? RecordTag.isImported : 0)
    writer.write(tag | flags)
    writer.write(sized: record.key)
    writer.write(info.modRevision)
    if info.order != 0 { writer.write(info.order) }
    guard !record.isTombstone else { return }
    writer.write(sized: record.value)
    writer.write(record.createRevision)
    writer.write(record.version)
    writer.write(record.lease)
  }

  /// Decodes the record at `offset`, and returns it with its tag and the offset at which it ends.
  /// Returns nil if the record is incomplete or there are no more records.
  static func record(
    in bytes: UnsafeRawBufferPointer, at offset: Int
  ) throws(BinaryDecodingError) -> (record: VersionRecord, tag: UInt8, end: Int)? {
    guard offset < bytes.count, bytes[offset] != RecordTag.end else { return nil }
    let flags = bytes[offset] & (RecordTag.hasOrder | RecordTag.isImported)
    let tag = bytes[offset] ^ flags
    guard (RecordTag.live...RecordTag.tombstone).contains(tag) else {
      throw .unknown("record", value: UInt64(bytes[offset]))
    }
    var end = offset + 1
    guard let key = try field(in: bytes, at: &end), let modRevision = number(in: bytes, at: &end)
    else { return nil }
    var order: UInt16 = 0
    if flags & RecordTag.hasOrder != 0 {
      guard bytes.count - end >= 2 else { return nil }
      order = UInt16(littleEndian: bytes.loadUnaligned(fromByteOffset: end, as: UInt16.self))
      end += 2
      guard order > 0, order < Limits.writesPerTransaction else {
        throw .inconsistent("a record's order")
      }
    }
    if tag == RecordTag.tombstone {
      guard flags & RecordTag.isImported == 0 else { throw .inconsistent("an imported deletion") }
      return (VersionRecord.tombstone(key: key, at: modRevision, order: order), tag, end)
    }
    guard let value = try field(in: bytes, at: &end),
      let createRevision = number(in: bytes, at: &end),
      let version = number(in: bytes, at: &end), let lease = number(in: bytes, at: &end)
    else { return nil }
    let record = VersionRecord.make(
      key: key, value: value, createRevision: createRevision, modRevision: modRevision,
      version: version, lease: lease, order: order, isImported: flags & RecordTag.isImported != 0)
    return (record, tag, end)
  }

  @inline(__always)
  private static func number(in bytes: UnsafeRawBufferPointer, at offset: inout Int) -> UInt64? {
    guard bytes.count - offset >= 8 else { return nil }
    defer { offset += 8 }
    return UInt64(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
  }

  @inline(__always)
  private static func field(
    in bytes: UnsafeRawBufferPointer, at offset: inout Int
  ) throws(BinaryDecodingError) -> UnsafeRawBufferPointer? {
    guard bytes.count - offset >= 4 else { return nil }
    let count = Int(
      UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt32.self)))
    guard count <= Limits.fieldBytes else {
      throw .tooLong(length: count, limit: Limits.fieldBytes)
    }
    let start = offset + 4
    guard bytes.count - start >= count else { return nil }
    offset = start + count
    return UnsafeRawBufferPointer(rebasing: bytes[start..<offset])
  }
}
