public import ClientProtocol
internal import Determinism
public import RaftTypes

/// The state at one applied index: immutable, made in constant time, read on any thread while the
/// store goes on.
public struct StoreView: Sendable {
  /// The newest version of every key that exists. Each leads to the older ones that are kept or
  /// wait to be dropped.
  var live = RecordTree()
  /// The tombstones, while they are kept, of keys that do not exist. Each leads to the versions
  /// before it.
  var graves = RecordTree()
  /// The keys that do not exist either, but were deleted with many others.
  var deletions = DeletionTable()
  var index = RevisionIndex()
  /// The last version that was dropped; nil: none since the store was made or restored.
  var lastDropped: Garbage.Item?
  /// Tells the store whether a view of this time is left: see `Severance`.
  var era = Era()
  var sessions = SessionTable()
  var leases = LeaseTable()
  var operations = OperationTable()
  var moments = MomentTable()
  var services = ServiceTable()
  var rights = RightsTable()
  /// Who claimed the virtual IP, held it, and gave it up.
  public internal(set) var addresses = AddressLedger()
  /// What the log has said of the cluster's level.
  public internal(set) var level = Level.first
  /// The revision of the last write transaction.
  public internal(set) var revision = Revision(1)
  /// History before this revision is forgotten; 0: never compacted.
  package internal(set) var compacted = Revision(0)
  /// The last entry that was applied.
  public internal(set) var appliedIndex = LogIndex.zero
  /// The log's time in that entry.
  public internal(set) var appliedTime = LogTime.zero
  /// Sum of the hashes of all records, wrapping.
  var recordHash: UInt64 = 0
  /// Superseded versions and tombstones that were not dropped, beside what `deletions` hold.
  var historyCount = 0
  /// Bytes of the keys and values in `live`, and of what `historyCount` counts.
  var liveBytes = 0
  var historyBytes = 0

  init() {}

  /// The oldest revision that can be read.
  public var oldestRevision: Revision { max(compacted, Revision(1)) }

  /// A number that was never given out, for what the present entry makes: each entry has another
  /// index. Where a snapshot is restored the log's indexes come a second time, and revisions leap
  /// (`Store.resume`), so their sum does not come back either. The first level knows indexes alone.
  var freshNumber: UInt64 {
    level > .first ? appliedIndex.number + revision.number : appliedIndex.number
  }

  /// Equal on all replicas at equal applied index, whether they came there by the log or by a
  /// snapshot.
  ///
  /// It covers every record kept, live, superseded or tombstone, with all its fields (a sum of
  /// their hashes, so it costs one hash a write and does not depend on the order of operations or
  /// the shape of trees), every session with its remembered answer, every claim of
  /// the virtual IP, and all counters. Which record
  /// of a key is live follows from the records: the newest, unless it is a tombstone. So two
  /// states that would answer any command or query differently have different hashes, but for a
  /// chance of 2^-64 for each comparison.
  public var stateHash: UInt64 {
    var hash = StateHash(seed: 3)
    hash.combine(recordHash)
    if level > .first { hash.combine(UInt64(level.number)) }
    for table in tables { hash.combine(table.stateHash) }
    hash.combine(revision.number)
    hash.combine(compacted.number)
    hash.combine(appliedIndex.number)
    hash.combine(appliedTime.milliseconds)
    return hash.value
  }

  public var statistics: StoreStatistics {
    StoreStatistics(
      keys: live.count, keyValueBytes: liveBytes,
      historyRecords: historyCount + deletions.tally.records,
      historyBytes: historyBytes + deletions.tally.bytes, sessions: sessions.sessions.count,
      revision: revision, oldestRevision: oldestRevision)
  }
}

/// How much a store holds.
public struct StoreStatistics: Hashable, Sendable {
  /// Keys that exist.
  public let keys: Int
  /// Bytes of those keys and their values.
  public let keyValueBytes: Int
  /// Superseded versions and tombstones that are kept.
  public let historyRecords: Int
  /// Bytes of their keys and values.
  public let historyBytes: Int
  public let sessions: Int
  public let revision: Revision
  /// The oldest revision that can be read.
  public let oldestRevision: Revision
}
