internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// A table of the state beside the keys: it says itself how it is hashed, written into snapshots
/// and read back, so that a new one changes nothing but `StoreView.tables` and `StoreView.restore`.
protocol StateTable: Sendable {
  static var name: TableName { get }
  /// Of the bytes of its items; a table reads all versions that were ever released.
  static var version: UInt8 { get }
  /// Equal on all replicas at equal applied index.
  var stateHash: UInt64 { get }
  var itemCount: Int { get }
  /// Calls `body` with the bytes of each item, in an order that depends on the state alone.
  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void)
}

/// What tables are called in snapshots and hashes, for ever.
enum TableName: UInt8, CaseIterable {
  case sessions = 1
  case addresses = 2
  case deletions = 3
  case leases = 4
  case operations = 5
  case moments = 6
  case rights = 7
  case services = 32

  /// Longest item in a snapshot. A role is one item with all its permissions, whose lengths release
  /// 0.2.0 did not limit: only its 32-bit length bounds it.
  var itemBytes: Int { self == .rights ? Int(UInt32.max) : Limits.fieldBytes }
}

extension StoreView {
  /// Ascending by name; on the first level those that it knows.
  var tables: [any StateTable] {
    let released: [any StateTable] = [sessions, addresses]
    guard level > .first else { return released }
    let middle: [any StateTable] = [deletions, leases, operations, moments]
    return released + middle + (level > Level(2) ? [rights, services] : [services])
  }

  /// Takes one item of a table from a snapshot, and refuses what no store can have.
  mutating func restore(
    _ name: TableName, version: UInt8, from reader: inout ByteReader
  ) throws(DecodingFault) {
    switch name {
    case .sessions:
      try Self.check(version, of: SessionTable.self)
      try restore(try SnapshotFormat.readSession(from: &reader))
    case .addresses:
      try Self.check(version, of: AddressLedger.self)
      addresses = try SnapshotFormat.readLedger(from: &reader)
    case .deletions:
      try Self.check(version, of: DeletionTable.self)
      let deletion = try RangeDeletion(from: &reader)
      guard deletion.revision <= revision.number else {
        throw .inconsistent("a deletion's revision is out of range")
      }
      try deletions.restore(deletion)
    case .leases:
      try Self.check(version, of: LeaseTable.self)
      try leases.restoreItem(from: &reader)
    case .operations:
      try Self.check(version, of: OperationTable.self)
      try operations.restoreItem(from: &reader)
    case .moments:
      try Self.check(version, of: MomentTable.self)
      try moments.restoreItem(from: &reader)
    case .rights:
      try Self.check(version, of: RightsTable.self)
      try rights.restoreItem(from: &reader)
    case .services:
      try Self.check(version, of: ServiceTable.self)
      try services.restoreItem(from: &reader)
    }
  }

  /// Completes a table after its last item.
  mutating func finishRestoring(_ name: TableName) {
    switch name {
    case .rights: rights.rehash()
    case .services: services.rehash()
    case .sessions, .addresses, .deletions, .leases, .operations, .moments: break
    }
  }

  mutating func restore(_ session: Session) throws(DecodingFault) {
    guard session.id > sessions.sessions.keys.last ?? 0, session.id <= freshNumber,
      Limits.sessionLifetime.contains(session.timeToLive), session.lastUse <= appliedTime
    else { throw .inconsistent("session \(session.id) is invalid") }
    sessions.restore(session)
  }

  private static func check<Table: StateTable>(
    _ version: UInt8, of table: Table.Type
  ) throws(DecodingFault) {
    guard (1...table.version).contains(version) else {
      throw .unknown("format version of the snapshot table \(table.name)", value: UInt64(version))
    }
  }
}
