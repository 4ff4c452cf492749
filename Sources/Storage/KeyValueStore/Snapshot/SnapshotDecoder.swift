public import BinaryCodec
public import ClientProtocol
internal import Determinism
internal import RaftTypes

/// Builds a store from arbitrarily split snapshot chunks, validating order, counts, revisions,
/// sessions and the state hash. Malformed input never traps. Memory overhead is bounded by one
/// chunk plus one record or table item.
public struct SnapshotDecoder: ~Copyable, Sendable {
  private enum ParsingState {
    case header
    /// Reading the session table of a feature level 1 snapshot, which has no table tags.
    case legacySessions(remaining: Int)
    case table
    case items(SnapshotTableTag, version: UInt8, remaining: Int)
    case records
    case done
  }

  private var stage = ParsingState.header
  private var builder = RestoredStoreBuilder()
  private var pending: [UInt8] = []
  /// The tag of the last table read. Tags must ascend, so that no table can appear twice.
  private var lastTable: UInt8 = 0
  /// The raw bytes of the last idempotency record, including its length prefix. Kept to detect a
  /// repeated record, which snapshots below feature level 4 can contain.
  private var lastIdempotencyRecord: Bytes?

  public init() {}

  /// Decodes the next chunk. The decoder must not be used after an error.
  public mutating func consume(_ chunk: Bytes) throws(SnapshotError) {
    var rest = chunk
    // Complete the record that began in the previous chunk. The record's length is unknown until it
    // is parsed, so append some bytes of the new chunk and try to parse, doubling the number of
    // bytes on each attempt.
    var prefixSize = Limits.splitRecordPrefixBytes
    while !pending.isEmpty, !rest.isEmpty {
      let before = pending.count
      pending.append(contentsOf: rest.prefix(prefixSize))
      let read = try readItems(pending[...])
      if read >= before {
        pending = []
        rest = rest.dropFirst(read - before)
      } else {
        pending.removeFirst(read)
        rest = rest.dropFirst(prefixSize)
      }
      prefixSize *= 2
    }
    guard !rest.isEmpty else { return }
    rest = rest.dropFirst(try readItems(rest))
    if case .done = stage, !rest.isEmpty { throw .trailing }
    pending = Array(rest)
  }

  /// Decodes all complete items and returns the number of bytes consumed.
  private mutating func readItems(_ bytes: Bytes) throws(SnapshotError) -> Int {
    var reader = ByteReader(bytes)
    while true {
      let before = reader.offset
      do {
        guard try step(&reader) else { return reader.offset - bytes.startIndex }
      } catch .truncated {
        return before - bytes.startIndex
      } catch .inconsistent(let what) {
        throw .damaged(what)
      } catch .unknown("snapshot version", let value) {
        throw .unknownVersion(UInt8(truncatingIfNeeded: value))
      } catch .unknown("feature level", let value) {
        throw .unknownLevel(UInt8(truncatingIfNeeded: value))
      } catch {
        throw .damaged("\(error)")
      }
    }
  }

  /// The snapshot's revision, or nil until its header has been decoded.
  public var revision: Revision? {
    if case .header = stage { nil } else { builder.revision }
  }

  /// Returns the store after all chunks have been consumed.
  /// - Parameter stateHash: the expected hash, from the snapshot's descriptor.
  public consuming func finish(stateHash: UInt64) throws(SnapshotError) -> Store {
    guard case .done = stage else { throw .truncated }
    let store = builder.store
    guard store.stateHash == stateHash else {
      throw .hashMismatch(expected: stateHash, actual: store.stateHash)
    }
    return store
  }

  private mutating func readHeader(_ reader: inout ByteReader) throws(BinaryDecodingError) {
    try builder.readHeader(from: &reader)
    stage =
      builder.level > .first
      ? .table : .legacySessions(remaining: try reader.readCount(limit: Limits.sessions))
  }

  private mutating func readTable(_ reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    guard code != SnapshotFormat.endOfTables else {
      stage = .records
      return
    }
    guard let table = SnapshotTableTag(rawValue: code), table.rawValue > lastTable else {
      throw .unknown("table", value: UInt64(code))
    }
    let version = try reader.readUInt8()
    stage = .items(table, version: version, remaining: Int(try reader.readUInt32()))
    lastTable = code
  }

  private mutating func readItem(
    of table: SnapshotTableTag, version: UInt8, _ reader: inout ByteReader
  ) throws(BinaryDecodingError) {
    var start = reader
    var item = ByteReader(try reader.readSized(limit: table.itemBytes))
    // All bytes of the item have been received. If decoding runs out of bytes, the item is corrupt,
    // and waiting for the next chunk would not help.
    do throws(BinaryDecodingError) {
      try builder.addItem(of: table, version: version, from: &item)
      try item.finish()
    } catch .truncated {
      throw .inconsistent("an item of the snapshot table \(table) ends too early")
    }
    guard table == .operations, builder.level < IdempotencyTable.uniqueKeysLevel else { return }
    lastIdempotencyRecord = try start.readRaw(reader.offset - start.offset)
  }

  /// Reads a duplicate of the last idempotency record, if one follows. Snapshots below feature
  /// level 4 can contain such duplicates, which the table's item count omits. See
  /// `IdempotencyTable.restoreDuplicate`.
  private mutating func readDuplicate(_ reader: inout ByteReader) throws(BinaryDecodingError) {
    guard let item = lastIdempotencyRecord else { return }
    var ahead = reader
    if item.starts(with: try ahead.readRaw(min(item.count, ahead.remaining))) {
      _ = try reader.readRaw(item.count)
      try builder.addDuplicateIdempotencyRecord()
    }
    lastIdempotencyRecord = nil
  }

  // Decodes one item or several consecutive records. Returns false at the end of the snapshot. If
  // the data is incomplete, the caller tries again when the next chunk arrives.
  private mutating func step(_ reader: inout ByteReader) throws(BinaryDecodingError) -> Bool {
    switch stage {
    case .header: try readHeader(&reader)
    case .legacySessions(remaining: 0):
      try builder.addItem(of: .addresses, version: 1, from: &reader)
      stage = .records
    case .legacySessions(let remaining):
      try builder.addItem(of: .sessions, version: 1, from: &reader)
      stage = .legacySessions(remaining: remaining - 1)
    case .table: try readTable(&reader)
    case .items where lastIdempotencyRecord != nil: try readDuplicate(&reader)
    case .items(let table, _, remaining: 0):
      builder.finish(table)
      stage = .table
    case .items(let table, let version, let remaining):
      try readItem(of: table, version: version, &reader)
      stage = .items(table, version: version, remaining: remaining - 1)
    case .records:
      if try builder.addRecords(from: &reader) { return true }
      try builder.readEnd(from: &reader)
      stage = .done
    case .done: return false
    }
    return true
  }
}
