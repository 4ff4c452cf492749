/// The store's limits. They affect command results, so they must be the same on every replica.
enum Limits {
  /// The maximum items per page. With `pageBytes` and 41 bytes of metadata per item, an encoded
  /// page stays below 8 MiB, half the maximum peer frame.
  static let pageItems = 65_536
  /// The largest page that is read inline instead of on a background thread: about 30 µs of
  /// copying.
  static let inlineReadItems = 128
  /// The maximum versions of one key that an inline read traverses: about 10 µs if each is a cache
  /// miss.
  static let inlineReadVersions = 128
  /// The maximum key and value bytes in one page, and in all pages of one transaction. Twice the
  /// API's default maximum value size would suffice.
  static let pageBytes = 4 << 20
  /// The maximum bytes of previous key-value pairs that one command may return. They share a frame
  /// with its pages.
  static let previousBytes = 4 << 20
  /// From feature level 4, the minimum size charged per previous value, which caps their number at
  /// about 200,000. With metadata, more would exceed a frame or an HTTP response, and the result of
  /// an applied deletion would be lost.
  static let previousItemBytes = 20
  /// The maximum keys that one log entry deletes individually, at about 2 µs each. Larger ranges
  /// become a `RangeDeletion`.
  static let tombstoneLimit = 128
  /// The maximum keys that one transaction's comparisons visit, at about 50 ns each, while all
  /// other writes wait. A larger store may still be scanned once.
  static let comparedKeys = 3_000_000
  /// Compacted versions freed per log entry, plus two for each version the entry adds, so the
  /// backlog drains under any load. Each costs 1 to 2 µs: at 15,000 entries/s, 14 per entry would
  /// use a third of two CPUs.
  static let collectedPerEntry = 2
  /// Additional versions freed per millisecond of log time since the previous entry, for light
  /// loads. Capped at `collectionBatch`, which takes 1 to 2 ms.
  static let collectedPerMillisecond: UInt64 = 20
  static let collectionBatch: UInt64 = 1000
  /// The maximum concurrent sessions. The first write after a view is taken copies the session
  /// table: 0.6 MB.
  static let sessions = 10_000
  /// The maximum VIP claims in a snapshot, equal to the number that `VIPClaimHistory` keeps.
  static let claims = 64
  /// The maximum size of a cached response in bytes: 40 MB in total with all sessions in use.
  static let responseBytes = 4096
  /// Additional versions freed by the entry that the leader proposes when there are no writes:
  /// about 5 ms.
  static let collectedWhenIdle = 4000
  /// A session lives between one second and one day after its last use, in milliseconds.
  static let sessionLifetime: ClosedRange<UInt64> = 1000...86_400_000
  /// The quota of concurrent leases, which take about 100 bytes each.
  static let leases = 1_000_000
  /// The maximum leases and keys, combined, that one entry expires: about 10 ms. The next batch
  /// follows immediately.
  static let leaseExpiryBatch = 4000
  static let leasesPerPage = 1000
  /// The maximum count and total size of a lease's keys in one response: about 1 ms.
  static let leaseKeysPerPage = 1000
  static let leaseKeyBytesPerPage = 1 << 20
  /// How many milliseconds the leader's lease clock may be ahead of the logged value, which is
  /// updated every 250 ms.
  static let clockSlack: UInt64 = 300
  /// A lease lives between a second and a hundred years, in milliseconds.
  static let leaseTime: ClosedRange<UInt64> = 1000...3_155_760_000_000
  /// How long an idempotency key is retained, in milliseconds.
  static let idempotencyRetention: UInt64 = 600_000
  /// The most that one entry can age idempotency keys, in milliseconds. Bounds the effect of a wall
  /// clock jump.
  static let idempotencyClockStep: UInt64 = 1000
  /// The byte quota for idempotency keys and their responses: about 300,000 short ones, or 500 per
  /// second.
  static let idempotencyBytes = 64 << 20
  static let idempotencyExpiryBatch = 16
  /// The maximum revision timestamps kept, at 16 bytes each: one per second for more than a day.
  static let timestamps = 100_000
  /// The maximum length of an idempotency key or a lock name.
  static let nameBytes = 1024
  /// Revisions reserved per second of wall time by `Store.resume`: ten times the highest write
  /// rate.
  static let revisionsPerSecond: UInt64 = 1_000_000
  /// The revision jump for a restored state that is ahead of the wall clock: eleven days at
  /// `revisionsPerSecond`.
  static let revisionJump: UInt64 = 1_000_000_000_000
  /// The highest revision that a command may raise the store to, leaving equal headroom below 2^53.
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
  /// Up to this many changes, searching the revision index is faster than searching the trees, for
  /// any range.
  static let changesWithoutTrees = 32
  /// The maximum puts and deletes per transaction, enforced by the command decoder, and the records
  /// they can create.
  static let writesPerTransaction: UInt16 = 1024
  static let recordsPerTransaction = Int(writesPerTransaction) + tombstoneLimit
  /// Compacted records trimmed from the revision index per call to `Store.freeDropped`.
  static let trimmedWhenIdle = 500
  /// The number of key visits, copies, old versions or bytes that count as one `WorkBudget` item.
  static let visitsPerItem = 16
  static let copiesPerItem = 8
  static let oldVersionsPerItem = 4
  static let bytesPerItem = 4096
  /// The `WorkBudget` cost of a change to users or roles.
  static let authChangeWork = 1000
  /// The most work items for a read-only transaction that runs inline: about 0.4 ms.
  static let inlineTransactionWork = 200
  /// The largest expiry bucket that is searched to remove the ID of a revoked lease.
  static let expiryBucketSearch = 1024
  /// The size of each snapshot chunk except the last. A busy link transfers one in about 2 ms.
  static let chunkBytes = 256 << 10
  /// The bytes initially taken from a chunk to complete a record that began in the previous one.
  /// Most records are shorter.
  static let firstChunk = 4 << 10
  /// Bytes of a record that a snapshot's writer prefetches. In a longer one the processor
  /// prefetches the rest by itself.
  static let prefetchBytes = 1024
  /// Longest key or value in a snapshot: the longest payload of a log entry.
  static let fieldBytes = 16 << 20
}
