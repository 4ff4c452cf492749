public import ClientProtocol
internal import Determinism
public import RaftTypes

/// An immutable view of the state at one applied index. It is created in constant time and can be
/// read on any thread while the store keeps changing.
public struct StoreView: Sendable {
  /// The newest version of every existing key. Each links to its older versions.
  var live = KeyValueBTree()
  /// The uncompacted tombstones of deleted keys. Each links to the key's older versions.
  var tombstones = KeyValueBTree()
  /// Keys removed by range deletions, which have no tombstones.
  var deletions = RangeDeletionTable()
  var index = RevisionIndex()
  /// The item of each kind that compaction dropped most recently, or nil if none was dropped since
  /// the store was created or restored.
  var lastDropped:
    (
      superseded: ObsoleteVersionQueue.ObsoleteVersion?,
      tombstone: ObsoleteVersionQueue.ObsoleteVersion?
    ) = (nil, nil)
  /// Holding this reference stops `VersionReclaimer` from freeing versions that this view can read.
  var epoch = ReclamationEpoch()
  var sessions = SessionTable()
  var leases = LeaseTable()
  var idempotency = IdempotencyTable()
  var timestamps = RevisionTimeTable()
  var authors = RevisionAuthorTable()
  var services = ServiceAddressTable()
  var auth = AuthTable()
  var quotas = QuotaTable()
  var legacyCompaction: LegacyCompactionTable?
  /// The history of claims, acquisitions and releases of the virtual IP.
  package internal(set) var addresses = VIPClaimHistory()
  /// The cluster's feature level as of the applied index.
  public internal(set) var level = FeatureLevel.first
  /// The revision of the last write transaction.
  public internal(set) var revision = Revision(1)
  /// History before this revision is compacted. Zero if the store was never compacted.
  package internal(set) var compacted = Revision(0)
  /// The last entry that was applied.
  public internal(set) var appliedIndex = LogIndex.zero
  /// The log time of the last applied entry.
  public internal(set) var appliedTime = LogTime.zero
  /// Sum of the hashes of all records, wrapping.
  var recordHash: UInt64 = 0
  /// The number of superseded versions and tombstones that are still stored. Keys removed by range
  /// deletions are counted separately, in `deletions`.
  var historyCount = 0
  /// Key and value bytes of the live records; `historyBytes` is the same for historical records.
  var liveBytes = 0
  var historyBytes = 0

  init() {}

  /// The oldest revision that can be read.
  public var oldestRevision: Revision { max(compacted, Revision(1)) }

  /// A unique ID for an object, such as a lease or session, that the current log entry creates. It
  /// is the sum of the log index and the revision. Log indexes repeat after a restore from backup,
  /// but the revision then jumps ahead (`Store.resume`), so the sum never repeats. Feature level 1
  /// uses the index alone.
  var uniqueID: UInt64 {
    level > .first ? appliedIndex.number + revision.number : appliedIndex.number
  }

  /// A hash that is equal on all replicas at the same applied index, whether they applied the log
  /// or restored a snapshot.
  ///
  /// It covers all fields of every retained record, all tables (including sessions with their
  /// cached responses, and VIP claims) and all counters. Record hashes are summed, so a write
  /// computes only one hash, and the sum does not depend on operation order or tree shape. Whether
  /// a record is live need not be hashed, because a key's newest record is live unless it is a
  /// tombstone. Two states that would respond differently to any request have different hashes,
  /// except with probability 2^-64.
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
      historyRecords: historyCount + deletions.stats.records,
      historyBytes: historyBytes + deletions.stats.bytes, sessions: sessions.sessions.count,
      revision: revision, oldestRevision: oldestRevision)
  }
}

/// Size and revision statistics of a store.
public struct StoreStatistics: Hashable, Sendable {
  /// The number of live keys.
  public let keys: Int
  /// The total size of live keys and values.
  public let keyValueBytes: Int
  /// The number of superseded versions and tombstones not yet freed by compaction.
  public let historyRecords: Int
  /// The total key and value size of superseded versions and tombstones.
  public let historyBytes: Int
  public let sessions: Int
  public let revision: Revision
  /// The oldest revision that can be read.
  public let oldestRevision: Revision
}
