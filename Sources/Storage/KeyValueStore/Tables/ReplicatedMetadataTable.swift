internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// A table of replicated state other than keys, such as leases or sessions. Each table defines its
/// own hash and snapshot encoding, so a new table only needs to be added to `StoreView.tables` and
/// `StoreView.restore`.
protocol ReplicatedMetadataTable: Sendable {
  static var name: SnapshotTableTag { get }
  /// The version of the item encoding. A table must be able to read every released version.
  static var version: UInt8 { get }
  /// A hash of the table's contents, equal on all replicas at the same applied index.
  var stateHash: UInt64 { get }
  var itemCount: Int { get }
  /// Calls `body` once per snapshot item, with a closure that encodes the item. The order must be
  /// the same on all replicas.
  func forEachItem(_ body: ((inout ByteWriter) -> Void) -> Void)
}

/// Identifies a table in snapshots and hashes. The raw values must never change.
enum SnapshotTableTag: UInt8, CaseIterable {
  case sessions = 1
  case addresses = 2
  case deletions = 3
  case leases = 4
  case operations = 5
  case moments = 6
  case auth = 7
  case services = 32
  case legacyCompaction = 33
  case quotas = 34
  case authors = 35

  /// The maximum size in bytes of one snapshot item of this table. Auth items are bounded only by
  /// their 32-bit length field, because a role is encoded as one item and release 0.2.0 did not
  /// limit the size of its permissions.
  var itemBytes: Int { self == .auth ? Int(UInt32.max) : Limits.fieldBytes }
}

extension FeatureLevel {
  /// The first level at which a transaction's limit counts versions, and at which the hashes of
  /// the auth, address and range deletion tables are sums that a change updates incrementally.
  static let boundedWork = FeatureLevel(5)
  /// The first level that records the downtime of the virtual IP.
  static let vipDowntime = FeatureLevel(5)
  static let quotas = FeatureLevel(6)
  /// The first level at which compaction frees all values that the compacted revision itself
  /// deleted or replaced.
  static let completeCompaction = FeatureLevel(6)
  static let revisionAuthors = FeatureLevel(7)
}

extension StoreView {
  /// Raises the feature level, unless it is already higher.
  mutating func raiseLevel(to new: FeatureLevel) {
    level = max(level, new)
    guard level >= .boundedWork else { return }
    auth.isIncremental = true
    auth.hasLifecycle = level >= .credentialLifecycle
    services.isIncremental = true
    services.hasTimedTokens = level >= .timeBasedFencingTokens
    deletions.isIncremental = true
  }

  /// The tables that exist at the current feature level, in ascending tag order.
  var tables: [any ReplicatedMetadataTable] {
    let legacy: [any ReplicatedMetadataTable] = [sessions, addresses]
    guard level > .first else { return legacy }
    let middle: [any ReplicatedMetadataTable] = [deletions, leases, idempotency, timestamps]
    var all = legacy + middle + (level > FeatureLevel(2) ? [auth, services] : [services])
    if let legacyCompaction { all.append(legacyCompaction) }
    if !quotas.isEmpty { all.append(quotas) }
    if authors.itemCount > 0 { all.append(authors) }
    return all
  }

  /// Restores and validates one table item from a snapshot.
  mutating func restore(
    _ name: SnapshotTableTag, version: UInt8, from reader: inout ByteReader
  ) throws(BinaryDecodingError) {
    switch name {
    case .sessions:
      try Self.check(version, of: SessionTable.self)
      try restore(try SnapshotFormat.readSession(from: &reader))
    case .addresses:
      try Self.check(version, of: VIPClaimHistory.self)
      addresses = try SnapshotFormat.readClaimHistory(from: &reader)
    case .deletions:
      try Self.check(version, of: RangeDeletionTable.self)
      let deletion = try RangeDeletion(from: &reader)
      guard deletion.revision <= revision.number else {
        throw .inconsistent("a deletion's revision is out of range")
      }
      guard deletion.firstWithValue == [] || hidesPreviousValues(at: deletion.revision) else {
        throw .inconsistent("a deletion lacks values, but is not compacted")
      }
      try deletions.restore(deletion)
    case .leases:
      try Self.check(version, of: LeaseTable.self)
      try leases.restoreItem(from: &reader)
    case .operations:
      try Self.check(version, of: IdempotencyTable.self)
      try idempotency.restoreItem(from: &reader)
    case .moments:
      try Self.check(version, of: RevisionTimeTable.self)
      try timestamps.restoreItem(from: &reader)
    case .auth:
      try Self.check(version, of: AuthTable.self)
      try auth.restoreItem(from: &reader)
    case .services:
      try Self.check(version, of: ServiceAddressTable.self)
      try services.restoreItem(from: &reader)
    case .legacyCompaction:
      try Self.check(version, of: LegacyCompactionTable.self)
      let boundary = Revision(try reader.readUInt64())
      guard level >= .boundedWork, legacyCompaction == nil, boundary <= compacted else {
        throw .inconsistent("the compaction of feature level 1 is invalid")
      }
      legacyCompaction = LegacyCompactionTable(revision: boundary)
    case .quotas:
      try Self.check(version, of: QuotaTable.self)
      guard level >= .quotas else { throw .inconsistent("quotas need a higher feature level") }
      try quotas.restoreItem(from: &reader)
    case .authors:
      try Self.check(version, of: RevisionAuthorTable.self)
      guard level >= .revisionAuthors else { throw .inconsistent("authors need a higher level") }
      try authors.restoreItem(from: &reader, newest: revision)
    }
  }

  /// Recomputes a table's cached hash, if it has one, after its last item is restored from a
  /// snapshot.
  mutating func finishRestoring(_ name: SnapshotTableTag) {
    switch name {
    case .auth: auth.rehash()
    case .services: services.rehash()
    case .quotas: quotas.reindex()
    case .sessions, .addresses, .deletions, .leases, .operations, .moments, .legacyCompaction,
      .authors:
      break
    }
  }

  mutating func restore(_ session: ClientSessionState) throws(BinaryDecodingError) {
    guard session.id > 0, !sessions.hasSession(from: session.id), session.id <= uniqueID,
      Limits.sessionLifetime.contains(session.timeToLive), session.lastUse <= appliedTime
    else { throw .inconsistent("session \(session.id) is invalid") }
    sessions.restore(session)
  }

  private static func check<Table: ReplicatedMetadataTable>(
    _ version: UInt8, of table: Table.Type
  ) throws(BinaryDecodingError) {
    guard (1...table.version).contains(version) else {
      throw .unknown("format version of the snapshot table \(table.name)", value: UInt64(version))
    }
  }
}
