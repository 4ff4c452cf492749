public import BinaryCodec
public import ClientProtocol
internal import Determinism
internal import RaftTypes

/// Builds a store from the chunks of a snapshot, however they are cut, and checks all of it:
/// order, counts, revisions, sessions, and the state hash. Bytes may be anything; nothing traps,
/// and memory stays within what the records need, one chunk and one record or table item.
public struct SnapshotDecoder: ~Copyable, Sendable {
  private enum Stage {
    case header
    /// The tables of the first level, which have no names.
    case releasedSessions(left: Int)
    case table
    case items(TableName, version: UInt8, left: Int)
    case records
    case done
  }

  private var stage = Stage.header
  private var builder = SnapshotBuilder()
  private var pending: [UInt8] = []
  /// Tables ascend, so none comes twice.
  private var lastTable: UInt8 = 0
  /// The idempotency record that was read last, with its length, while a duplicate may follow.
  private var lastOperation: Bytes?

  public init() {}

  /// Takes the next bytes. After a fault the decoder is of no use any more.
  public mutating func consume(_ chunk: Bytes) throws(SnapshotFault) {
    var rest = chunk
    // The record that began in the last chunk needs some bytes of this one. How many is known only
    // by reading it, so ever larger pieces are tried.
    var piece = Limits.firstPiece
    while !pending.isEmpty, !rest.isEmpty {
      let before = pending.count
      pending.append(contentsOf: rest.prefix(piece))
      let read = try readItems(pending[...])
      if read >= before {
        pending = []
        rest = rest.dropFirst(read - before)
      } else {
        pending.removeFirst(read)
        rest = rest.dropFirst(piece)
      }
      piece *= 2
    }
    guard !rest.isEmpty else { return }
    rest = rest.dropFirst(try readItems(rest))
    if case .done = stage, !rest.isEmpty { throw .trailing }
    pending = Array(rest)
  }

  /// Reads what is whole; returns how many bytes that was.
  private mutating func readItems(_ bytes: Bytes) throws(SnapshotFault) -> Int {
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
      } catch {
        throw .damaged("\(error)")
      }
    }
  }

  /// The revision of the state; nil until the chunks taken so far have told it.
  public var revision: Revision? {
    if case .header = stage { nil } else { builder.revision }
  }

  /// The store, once every chunk was taken.
  /// - Parameter stateHash: what the snapshot's descriptor announces.
  public consuming func finish(stateHash: UInt64) throws(SnapshotFault) -> Store {
    guard case .done = stage else { throw .truncated }
    let store = builder.store
    guard store.stateHash == stateHash else {
      throw .hashMismatch(expected: stateHash, actual: store.stateHash)
    }
    return store
  }

  private mutating func readHeader(_ reader: inout ByteReader) throws(DecodingFault) {
    try builder.readHeader(from: &reader)
    stage =
      builder.level > .first
      ? .table : .releasedSessions(left: try reader.readCount(limit: Limits.sessions))
  }

  private mutating func readTable(_ reader: inout ByteReader) throws(DecodingFault) {
    let code = try reader.readUInt8()
    guard code != SnapshotFormat.endOfTables else {
      stage = .records
      return
    }
    guard let table = TableName(rawValue: code), table.rawValue > lastTable else {
      throw .unknown("table", value: UInt64(code))
    }
    let version = try reader.readUInt8()
    stage = .items(table, version: version, left: Int(try reader.readUInt32()))
    lastTable = code
  }

  private mutating func readItem(
    of table: TableName, version: UInt8, _ reader: inout ByteReader
  ) throws(DecodingFault) {
    var start = reader
    var item = ByteReader(try reader.readSized(limit: table.itemBytes))
    // What is cut off inside an item does not come with the next chunk.
    do throws(DecodingFault) {
      try builder.addItem(of: table, version: version, from: &item)
      try item.finish()
    } catch .truncated {
      throw .inconsistent("an item of the snapshot table \(table) ends too early")
    }
    guard table == .operations, builder.level < OperationTable.uniqueNames else { return }
    lastOperation = try start.readRaw(reader.offset - start.offset)
  }

  /// Reads a second copy of the last idempotency record, if one follows. The table's item count
  /// does not include it: see `OperationTable.restoreDuplicate`.
  private mutating func readDuplicate(_ reader: inout ByteReader) throws(DecodingFault) {
    guard let item = lastOperation else { return }
    var ahead = reader
    if item.starts(with: try ahead.readRaw(min(item.count, ahead.remaining))) {
      _ = try reader.readRaw(item.count)
      try builder.addDuplicateOperation()
    }
    lastOperation = nil
  }

  // Reads one item, or many records; false: the end was reached. What is truncated is read again
  // with the next chunk.
  private mutating func step(_ reader: inout ByteReader) throws(DecodingFault) -> Bool {
    switch stage {
    case .header: try readHeader(&reader)
    case .releasedSessions(left: 0):
      try builder.addItem(of: .addresses, version: 1, from: &reader)
      stage = .records
    case .releasedSessions(let left):
      try builder.addItem(of: .sessions, version: 1, from: &reader)
      stage = .releasedSessions(left: left - 1)
    case .table: try readTable(&reader)
    case .items where lastOperation != nil: try readDuplicate(&reader)
    case .items(let table, _, left: 0):
      builder.finish(table)
      stage = .table
    case .items(let table, let version, let left):
      try readItem(of: table, version: version, &reader)
      stage = .items(table, version: version, left: left - 1)
    case .records:
      if try builder.addRecords(from: &reader) { return true }
      try builder.readEnd(from: &reader)
      stage = .done
    case .done: return false
    }
    return true
  }
}
