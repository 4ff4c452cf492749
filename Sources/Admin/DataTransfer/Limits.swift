internal import ClientProtocol

/// The bounds of this module.
enum Limits {
  /// Bytes of one line of `load`: the longest key and value as `export` prints them, every byte
  /// escaped as `\u00HH`, and room for other members.
  static let lineBytes = 6 * (SizeLimits.keyBytes + SizeLimits.valueBytes) + (64 << 10)
  /// Bytes of keys and values that `load` has in flight: a quarter of what a node holds for all
  /// its clients.
  static let loadBytes = 16 << 20
  /// Bytes of keys and values in one transaction of several writes: as base64, a third of a node's
  /// `body_bytes`.
  static let batchBytes = 1 << 20
  /// Keys of the first page that is read from an etcd: eight of the largest values, as base64, are
  /// half of the longest response that the client reads.
  static let firstPageKeys = 8
  /// Keys of a later page at most, and the bytes that it aims at.
  static let pageKeys = 500
  static let pageBytes = 4 << 20
  /// Bytes of a key that an error message shows.
  static let shownKeyBytes = 100
  /// Rows of a table that are looked at to find out what separates its cells: a few decide, and the
  /// rest costs a millisecond.
  static let rowsOfPreview = 200
  /// Keys of a lease that an import looks up in its source, one request each, to recognise it.
  static let comparedLeaseKeys = 100
  /// The least by which an import raises the revision: 11 days of 10,000 writes a second.
  static let revisionGap: UInt64 = 10_000_000_000
  /// Keys that a message names; it counts the rest.
  static let shownKeys = 10
  /// Concurrent requests of an import: enough to share commits, and within the client's pool.
  static let importRequests = 32
  /// Attempts at a step of an import that a concurrent change can undo. One repair normally
  /// suffices, so more failures mean that the cause persists.
  static let importAttempts = 5
  /// The longest TTL that a node grants, a hundred years; etcd allows 285.
  static let leaseSeconds: UInt64 = 3_155_760_000
  /// Leases in one renewal: a fifth of what a node accepts, so that other writes do not wait long.
  static let renewedLeases = 2000
  /// How often an import looks for leases to renew: a tenth of the shortest TTL.
  static let leaseScan: Duration = .milliseconds(100)
  /// The longest time between renewals, and so the longest that a lost lease goes unnoticed.
  static let leaseRenewal: Duration = .seconds(10)
  /// The shortest time between two listings of the source's leases.
  static let leaseListing: Duration = .seconds(1)
  /// How long an import waits for further changes: about the time of a commit.
  static let changePoll: Duration = .milliseconds(10)
  /// How long a watch may withhold changes that the source is known to have.
  static let watchStall: Duration = .seconds(60)
}
