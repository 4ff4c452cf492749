/// The store's limits. They affect command results, so they must be the same on every replica.
enum Limits {
  /// The maximum items per page. With `pageBytes` and 41 bytes of metadata per item, an encoded
  /// page stays below 8 MiB, half the maximum peer frame.
  static let pageItems = 65_536
  /// The maximum number of items in a range read that runs inline instead of on a background
  /// thread. Copying them takes about 30 µs.
  static let inlineReadItems = 128
  /// The maximum number of versions of one key that a read may traverse without moving to a
  /// background thread. Traversing them takes about 10 µs if every version is a cache miss.
  static let inlineReadVersions = 128
  /// The maximum number of trees, two plus one per range deletion, that an inline read searches.
  static let inlineReadTrees = 8
  /// The maximum number of keys that an inline search for a range's oldest key visits. It needs
  /// three leaves unless it must skip the keys of nested locks.
  static let inlineSearchKeys = 1024
  /// The maximum total size in bytes of the keys and values in one page of a range read. All range
  /// reads in a transaction share this limit. It only needs to be twice the API's default maximum
  /// value size.
  static let pageBytes = 4 << 20
  /// The maximum total size in bytes of the previous key-value pairs that one command may return.
  /// They must fit in one network frame together with the command's range results.
  static let previousBytes = 4 << 20
  /// The minimum number of bytes charged against `previousBytes` for each previous key-value pair
  /// that a command returns, from feature level 4 on. This limits a result to about 200,000 pairs.
  /// More pairs and their metadata would not fit in a network frame or HTTP response, so a deletion
  /// would be applied but the client would never get its result.
  static let previousItemBytes = 20
  /// The maximum keys that one log entry deletes individually, at about 2 µs each. Larger ranges
  /// become a `RangeDeletion`.
  static let tombstoneLimit = 128
  /// The maximum number of keys that one transaction's comparisons may visit. Each visit takes
  /// about 50 ns and blocks all other writes. In a store with more keys than this, the limit rises
  /// to the number of stored keys.
  static let comparedKeys = 3_000_000
  /// The maximum number of newer versions that one transaction's reads of old revisions may pass,
  /// from feature level 5. Each can be a cache miss. The limit rises like `comparedKeys`.
  static let traversedVersions = 1_000_000
  /// The number of compared value bytes that take about as long as visiting a key.
  static let comparedBytesPerKey = 512
  /// How many keys a scan limit counts for one tree search or one changed key: a full leaf.
  static let keysPerSearch = 64
  /// The base number of compacted key versions freed per applied log entry. Two more are freed for
  /// each version that the entry adds, so the backlog drains under any load. The number is low
  /// because freeing a version takes 1 to 2 µs. For example, freeing 14 versions per entry at
  /// 15,000 entries/s would use a third of a two-CPU machine.
  static let versionsFreedPerEntry = 2
  /// The number of extra compacted key versions that a log entry frees for each millisecond since
  /// the previous entry, so that garbage collection also progresses under light load.
  static let versionsFreedPerMillisecond: UInt64 = 20
  /// The upper limit on the extra key versions that one log entry frees under
  /// `versionsFreedPerMillisecond`. Freeing this many takes 1 to 2 ms.
  static let collectionBatch: UInt64 = 1000
  /// The maximum number of open client sessions. All are checked for expiry once a second.
  static let sessions = 10_000
  /// The maximum number of virtual IP claims (records of a leader taking over the address) in a
  /// snapshot. It equals the number that `VIPClaimHistory` keeps.
  static let claims = 64
  /// The maximum size of a cached response in bytes: 40 MB in total with all sessions in use.
  static let responseBytes = 4096
  /// The maximum number of compacted key versions freed in one garbage collection pass while there
  /// are no client writes. A pass takes about 5 ms.
  static let versionsFreedWhenIdle = 4000
  /// The allowed range of session TTLs in milliseconds: one second to one day.
  static let sessionLifetime: ClosedRange<UInt64> = 1000...86_400_000
  /// The maximum number of leases per user, or per cluster below feature level 4. Each takes about
  /// 100 bytes.
  static let leases = 1_000_000

  /// The maximum number of leases and attached keys, combined, that one log entry expires. A batch
  /// takes about 10 ms, and the next one follows immediately.
  static let leaseExpiryBatch = 4000
  static let leasesPerPage = 1000
  /// The maximum number, and total size in bytes, of a lease's keys listed in one response. Listing
  /// them takes about 1 ms.
  static let leaseKeysPerPage = 1000
  static let leaseKeyBytesPerPage = 1 << 20
  /// The maximum time in milliseconds by which the leader's lease clock may be ahead of the last
  /// value in the Raft log. The leader logs the clock every 250 ms.
  static let clockSlack: UInt64 = 300
  /// The allowed range of lease TTLs in milliseconds: one second to 100 years.
  static let leaseTime: ClosedRange<UInt64> = 1000...3_155_760_000_000
  /// How long an idempotency key is retained, in milliseconds.
  static let idempotencyRetention: UInt64 = 600_000
  /// The maximum time in milliseconds by which one log entry advances the clock that expires
  /// idempotency keys. Bounds the effect of a wall clock jump.
  static let idempotencyClockStep: UInt64 = 1000
  /// The maximum bytes of idempotency keys and cached responses per user (per cluster below feature
  /// level 4). Enough for about 300,000 short keys, or a sustained 500 writes per second.
  static let idempotencyBytes = 64 << 20
  static let idempotencyExpiryBatch = 16
  /// The maximum number of entries in the table that maps times to revisions. An entry takes 16
  /// bytes. At one entry per second, the table covers more than a day.
  static let timestamps = 100_000
  /// The revisions per block of `RevisionAuthorTable`. A write after a view was taken copies one
  /// block of 2 KiB, and a block's overhead adds a tenth of a byte per revision.
  static let authorBlockRevisions: UInt64 = 1024
  /// A history search that has found too little in this many revisions reads all the rest at once.
  /// It bounds the search to four passes.
  static let historySearchWindow: UInt64 = 32_768
  /// The maximum length of an idempotency key or a lock name.
  static let nameBytes = 1024
  /// After a restore, `Store.resume` sets the revision to the Unix time multiplied by this value.
  /// It is ten times the highest write rate, so no revision is ever reused.
  static let revisionsPerSecond: UInt64 = 1_000_000
  /// After a restore, `Store.resume` normally derives the new revision from the current time. If
  /// the restored revision is already higher, it is instead rounded up to the next multiple of this
  /// value, which corresponds to eleven days at `revisionsPerSecond`.
  static let revisionJump: UInt64 = 1_000_000_000_000
  /// A time-based revision less than this many seconds ahead of the clock is taken to come from an
  /// earlier `raiseRevision`.
  static let repeatedRaiseSeconds: UInt32 = 60
  /// The maximum target of a `raiseRevision` command. It is half of 2^53, JavaScript's integer
  /// limit, to leave room for later writes.
  static let raisedRevision: UInt64 = 1 << 52
  /// The maximum service addresses and drained nodes per cluster. See docs/guides/ADDRESSES.md.
  static let services = 256
  static let drainedNodes = 256
  /// The maximum number of quotas. A change to one, and a range deletion, visits them all.
  static let quotas = 4096
  /// The key versions that one step of a `UsageScan` visits, in a few milliseconds.
  static let usageVersionsPerStep = 10_000
  /// The number of prefixes whose usage a scan tracks.
  static let usagePrefixes = 2000
  /// The maximum users and roles. Below feature level 5, every auth change rehashes them all.
  static let users = 10_000
  static let roles = 1000
  static let rolesPerUser = 100
  /// The renewed tokens that are kept for one user, at 16 bytes each. Logins at one node within
  /// five minutes share a token, so this is enough for a large fleet.
  static let renewedTokens = 4096
  static let permissionsPerRole = 1000
  static let authNameBytes = 128
  /// The maximum events in one watch response: about 2 ms of copying.
  static let changesPerPage = 2000
  /// The maximum revisions searched for one watch response: a few milliseconds.
  static let revisionsSearchedPerPage = 50_000
  /// A watch that lags by at most this many changes is served from the revision index. For so few
  /// changes, scanning the index is faster than searching the B+trees, whatever key range is
  /// watched.
  static let maxChangesForIndexScan = 32
  /// The maximum number of puts and deletes per transaction, enforced by the command decoder.
  static let writesPerTransaction: UInt16 = 1024
  /// The maximum number of key versions and tombstones that one transaction can create.
  static let recordsPerTransaction = Int(writesPerTransaction) + tombstoneLimit
  /// The maximum number of compacted records removed from the revision index per call to
  /// `Store.freeDropped`.
  static let indexRecordsTrimmedWhenIdle = 500
  /// These constants convert a command's work into `EntryApplyBudget` items, each worth about 2 µs.
  /// They give the number of key comparisons, key copies, old versions traversed and bytes
  /// processed that count as one item.
  static let visitsPerItem = 16
  static let copiesPerItem = 8
  static let oldVersionsPerItem = 4
  static let bytesPerItem = 4096
  /// The `EntryApplyBudget` cost of one change to a user or role, without the role's members.
  static let authChangeWork = 50
  /// The maximum estimated cost, in `EntryApplyBudget` items, of a read-only transaction that runs
  /// inline instead of on a background thread. Equals about 0.4 ms.
  static let inlineTransactionWork = 200
  /// Revoking a lease removes its ID from its expiry bucket (the list of leases to check at a given
  /// time) only if the bucket has at most this many IDs, because the search is linear. In a larger
  /// bucket, the stale ID stays until the bucket is checked.
  static let expiryBucketSearch = 1024
  /// The memory of a version's metadata and its place in a tree.
  static let versionOverheadBytes = 80
  /// The maximum key versions that `Store.compaction(freeing:through:)` visits, in about 10 ms.
  /// Freeing as many takes a few seconds.
  static let compactionSearchVersions = 200_000
  /// The exclusive limit for time-based fencing tokens, in microseconds since 1970 (the year 2255).
  /// It leaves 2^40 further tokens below 2^53, the limit of JavaScript's integers.
  static let timedTokenLimit: UInt64 = 1 << 53 - 1 << 40
  /// The size of each snapshot chunk except the last. A busy link transfers one in about 2 ms.
  static let chunkBytes = 256 << 10
  /// When a snapshot record spans two chunks, the decoder first copies this many bytes of the
  /// second chunk to complete it. Most records are shorter.
  static let splitRecordPrefixBytes = 4 << 10
  /// The maximum number of bytes per record that the snapshot encoder prefetches into the CPU
  /// cache. The hardware prefetcher handles the rest of a longer record.
  static let prefetchBytes = 1024
  /// The maximum size in bytes of a key or value in a snapshot, equal to the maximum payload of a
  /// log entry.
  static let fieldBytes = 16 << 20
}
