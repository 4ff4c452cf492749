/// The store's limits. They affect command results, so they must be the same on every replica.
enum Limits {
  /// The maximum items per page. With `pageBytes` and 41 bytes of metadata per item, an encoded
  /// page stays below 8 MiB, half the maximum peer frame.
  static let pageItems = 65_536
  /// The maximum number of items in a range read that runs inline instead of on a background
  /// thread. Copying them takes about 30 µs.
  static let inlineReadItems = 128
  /// The maximum versions of one key that an inline read traverses: about 10 µs if each is a cache
  /// miss.
  static let inlineReadVersions = 128
  /// The maximum key and value bytes in one page, and in all pages of one transaction. Twice the
  /// API's default maximum value size would suffice.
  static let pageBytes = 4 << 20
  /// The maximum total size in bytes of the previous key-value pairs that one command may return.
  /// They must fit in one network frame together with the command's range results.
  static let previousBytes = 4 << 20
  /// From feature level 4, each returned previous value counts as at least this many bytes against
  /// `previousBytes`, which caps their number at about 200,000. More values, with their metadata,
  /// would not fit in a network frame or HTTP response, and the client would never get the result
  /// of an applied deletion.
  static let previousItemBytes = 20
  /// The maximum keys that one log entry deletes individually, at about 2 µs each. Larger ranges
  /// become a `RangeDeletion`.
  static let tombstoneLimit = 128
  /// The maximum number of keys that one transaction's comparisons may visit. Each takes about 50
  /// ns, during which all other writes wait. If the store has more keys than this, its key count is
  /// the limit.
  static let comparedKeys = 3_000_000
  /// The base number of compacted key versions freed per applied log entry. Two more are freed for
  /// each version that the entry adds, so the backlog drains under any load. Freeing one takes 1 to
  /// 2 µs, so the number is kept low: at 15,000 entries/s, 14 per entry would use a third of two
  /// CPUs.
  static let collectedPerEntry = 2
  /// The number of extra compacted key versions that a log entry frees for each millisecond since
  /// the previous entry, so that garbage collection also progresses under light load.
  static let collectedPerMillisecond: UInt64 = 20
  /// The maximum number of compacted key versions that one log entry frees on account of elapsed
  /// time. Freeing them takes 1 to 2 ms.
  static let collectionBatch: UInt64 = 1000
  /// The maximum number of open client sessions. The session table is copy-on-write, and at this
  /// size each copy is 0.6 MB.
  static let sessions = 10_000
  /// The maximum VIP claims in a snapshot, equal to the number that `VIPClaimHistory` keeps.
  static let claims = 64
  /// The maximum size of a cached response in bytes: 40 MB in total with all sessions in use.
  static let responseBytes = 4096
  /// The maximum number of compacted key versions freed in one garbage collection pass while there
  /// are no client writes. A pass takes about 5 ms.
  static let collectedWhenIdle = 4000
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
  /// The maximum revision timestamps kept, at 16 bytes each: one per second for more than a day.
  static let timestamps = 100_000
  /// The maximum length of an idempotency key or a lock name.
  static let nameBytes = 1024
  /// After a restore, `Store.resume` sets the revision to the Unix time multiplied by this value.
  /// It is ten times the highest write rate, so no revision is ever reused.
  static let revisionsPerSecond: UInt64 = 1_000_000
  /// If a restored revision is already above the time-based value that `Store.resume` would assign,
  /// it is rounded up to the next multiple of this. Equals eleven days at `revisionsPerSecond`.
  static let revisionJump: UInt64 = 1_000_000_000_000
  /// The maximum target of a `raiseRevision` command. It is half of 2^53, JavaScript's integer
  /// limit, to leave room for later writes.
  static let raisedRevision: UInt64 = 1 << 52
  /// The maximum service addresses and drained nodes per cluster. See docs/guides/ADDRESSES.md.
  static let services = 256
  static let drainedNodes = 256
  /// The maximum users and roles. Every auth change rehashes the whole table, which takes about 2
  /// ms at these limits.
  static let users = 10_000
  static let roles = 1000
  static let rolesPerUser = 100
  static let permissionsPerRole = 1000
  static let authNameBytes = 128
  /// The maximum events in one watch response: about 2 ms of copying.
  static let changesPerPage = 2000
  /// The maximum revisions searched for one watch response: a few milliseconds.
  static let revisionsSearchedPerPage = 50_000
  /// If a watch is at most this many changes behind, it scans the revision index, which is then
  /// faster than searching the B+trees for any key range.
  static let changesWithoutTrees = 32
  /// The maximum number of puts and deletes per transaction, enforced by the command decoder.
  static let writesPerTransaction: UInt16 = 1024
  /// The maximum number of key versions and tombstones that one transaction can create.
  static let recordsPerTransaction = Int(writesPerTransaction) + tombstoneLimit
  /// The maximum number of compacted records removed from the revision index per call to
  /// `Store.freeDropped`.
  static let trimmedWhenIdle = 500
  /// Conversion rates for estimating a command's cost: how many keys compared, keys copied, old
  /// versions traversed or bytes processed equal one `WorkBudget` item (about 2 µs).
  static let visitsPerItem = 16
  static let copiesPerItem = 8
  static let oldVersionsPerItem = 4
  static let bytesPerItem = 4096
  /// The `WorkBudget` cost of a change to users or roles.
  static let authChangeWork = 1000
  /// The maximum estimated cost, in `WorkBudget` items, of a read-only transaction that runs inline
  /// instead of on a background thread. Equals about 0.4 ms.
  static let inlineTransactionWork = 200
  /// The maximum size of a lease expiry bucket that is searched linearly to remove a revoked
  /// lease's ID. In larger buckets, the stale ID stays until the bucket is due.
  static let expiryBucketSearch = 1024
  /// The size of each snapshot chunk except the last. A busy link transfers one in about 2 ms.
  static let chunkBytes = 256 << 10
  /// When a snapshot record spans two chunks, the decoder first copies this many bytes of the
  /// second chunk to complete it. Most records are shorter.
  static let firstChunk = 4 << 10
  /// The maximum number of bytes per record that the snapshot encoder prefetches into the CPU
  /// cache. The hardware prefetcher handles the rest of a longer record.
  static let prefetchBytes = 1024
  /// The maximum size in bytes of a key or value in a snapshot, equal to the maximum payload of a
  /// log entry.
  static let fieldBytes = 16 << 20
}
