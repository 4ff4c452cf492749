/// The store's bounds; each is the same on every replica, because it decides what a command does.
enum Limits {
  /// Items of one page: with `pageBytes` and 41 bytes of metadata an item, a page stays below 8
  /// MiB encoded, half of the longest frame between nodes.
  static let pageItems = 65_536
  /// Items of the longest page that is no scan: some 30 µs of copying.
  static let itemsAtOnce = 128
  /// Versions of one key that are walked for a read that is no scan: some 10 µs, when memory must
  /// be waited for with each.
  static let versionsAtOnce = 128
  /// Bytes of keys and values in one page, and in all pages of one transaction; twice the largest
  /// value that the API admits by default would do.
  static let pageBytes = 4 << 20
  /// Bytes of keys and previous values that one command may ask for; it shares the longest frame
  /// with the pages.
  static let previousBytes = 4 << 20
  /// From level 4 on a previous value counts at least this much, which bounds their number at some
  /// 200,000. With their metadata, more would exceed a frame or what an HTTP client is sent at
  /// once, and the result of a deletion that was applied would be lost.
  static let previousItemBytes = 20
  /// Keys that one entry deletes one by one, some 2 µs each; ranges with more are cut out whole.
  static let deletedSingly = 128
  /// Keys that the comparisons of one transaction look at, some 50 ns each, while all other
  /// writes wait. A store that has more may be looked through once.
  static let comparedKeys = 3_000_000
  /// Superseded versions dropped with each entry after a compaction, beside two for each one that
  /// the entry adds, so that the backlog of any load has an end. One costs a replica 1 to 2 µs: at
  /// 15,000 entries a second, 14 with each would take a third of two processors.
  static let collectedPerEntry = 2
  /// And so many for each millisecond of log time since the entry before, for loads of few entries;
  /// at most so many at once, which takes 1 to 2 ms.
  static let collectedPerMillisecond: UInt64 = 20
  static let collectedAtOnce: UInt64 = 1000
  /// Sessions at one time. A view copies their table when the next write follows: 0.6 MB.
  static let sessions = 10_000
  /// Claims of the virtual IP in a snapshot: what the ledger keeps, and no more.
  static let claims = 64
  /// Longest remembered answer, in bytes: with all sessions in use they hold 40 MB.
  static let answerBytes = 4096
  /// Dropped beside that with an entry that came because nobody writes: some 5 ms.
  static let collectedWhenIdle = 4000
  /// A session lives between one second and one day after its last use, in milliseconds.
  static let sessionLifetime: ClosedRange<UInt64> = 1000...86_400_000
  /// Leases at one time, some 100 bytes each; see `Quota`.
  static let leases = 1_000_000
  /// Leases and their keys, counted together, that one entry ends: some 10 ms. The next ones follow
  /// at once.
  static let endedAtOnce = 4000
  static let leasesListedAtOnce = 1000
  /// Keys of a lease in one answer, and their bytes: some 1 ms.
  static let leaseKeysAtOnce = 1000
  static let leaseKeyBytesAtOnce = 1 << 20
  /// By how many milliseconds the leader's clock may be ahead of what the log says: it says so
  /// every 250.
  static let clockSlack: UInt64 = 300
  /// A lease lives between a second and a hundred years, in milliseconds.
  static let leaseTime: ClosedRange<UInt64> = 1000...3_155_760_000_000
  /// How long the name of a write is remembered, in milliseconds.
  static let operationTime: UInt64 = 600_000
  /// By how much one entry makes the names older at most: what a wrong date costs of that.
  static let operationStep: UInt64 = 1000
  /// Names and answers together, in bytes: some 300,000 short ones, or 500 a second. See `Quota`.
  static let operationBytes = 64 << 20
  static let operationsForgottenAtOnce = 16
  /// Seconds whose last revision is known: a day of writes in each, at 16 bytes.
  static let moments = 100_000
  /// Longest name of a write or of a lock.
  static let nameBytes = 1024
  /// See `Store.resume`: ten times what the fastest cluster writes.
  static let revisionsPerSecond: UInt64 = 1_000_000
  /// How far a state goes on that is ahead of the clock: eleven days of as many.
  static let revisionLeap: UInt64 = 1_000_000_000_000
  /// The highest revision that a command may raise the store to: as many again stay below 2^53.
  static let raisedRevision: UInt64 = 1 << 52
  /// Service addresses of a cluster, and nodes that hold none of them for the time being. See
  /// docs/guides/ADDRESSES.md.
  static let services = 256
  static let drainedNodes = 256
  /// Users and roles; a change of them is written out whole for the hash: with so many some 2 ms.
  static let users = 10_000
  static let roles = 1000
  static let rolesOfUser = 100
  static let permissionsOfRole = 1000
  static let rightsNameBytes = 128
  /// Changes in one answer to a watch: some 2 ms of copying.
  static let changesAtOnce = 2000
  /// Revisions that are searched for one such answer: a few milliseconds.
  static let revisionsSearchedAtOnce = 50_000
  /// So few changes are found faster in the index than in the trees, whatever the range.
  static let changesWithoutTrees = 32
  /// Puts and deletes of one transaction, which the log's decoder enforces; and the records that
  /// they can make.
  static let writesOfTransaction: UInt16 = 1024
  static let recordsOfTransaction = Int(writesOfTransaction) + deletedSingly
  /// Records that leave the index between two entries, after a compaction.
  static let trimmedWhenIdle = 500
  /// See `WorkBudget`: how many of these make one item of work.
  static let visitsPerItem = 16
  static let copiesPerItem = 8
  static let oldVersionsPerItem = 4
  static let bytesPerItem = 4096
  /// The work of a change of users or roles.
  static let rightsItems = 1000
  /// The work of a read-only transaction that is no scan: some 0.4 ms.
  static let transactionItemsAtOnce = 200
  /// IDs in one time slot of the leases that are searched when one of them ends.
  static let slotSearchedAtOnce = 1024
  /// Bytes of one snapshot chunk, the last one excepted: a frame that a busy link carries in about
  /// 2 ms.
  static let chunkBytes = 256 << 10
  /// How many bytes of a chunk are first used to complete a record that began in the chunk before:
  /// most records are shorter.
  static let firstPiece = 4 << 10
  /// Bytes of a record that a snapshot's writer prefetches. In a longer one the processor
  /// prefetches the rest by itself.
  static let fetchedBytes = 1024
  /// Longest key or value in a snapshot: the longest payload of a log entry.
  static let fieldBytes = 16 << 20
}
