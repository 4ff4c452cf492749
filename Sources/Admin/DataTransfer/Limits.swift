internal import ClientProtocol

/// Size and timing limits for loads and imports.
enum Limits {
  /// The maximum line length for `load`: the largest key and value with every byte escaped as
  /// `\u00HH`, plus room for other JSON fields.
  static let lineBytes = 6 * (SizeLimits.keyBytes + SizeLimits.valueBytes) + (64 << 10)
  /// The maximum key and value bytes that `load` has in flight: a quarter of a node's budget for
  /// all clients.
  static let loadBytes = 16 << 20
  /// The maximum key and value bytes in a batched transaction. In base64, this is a third of a
  /// node's `body_bytes`.
  static let batchBytes = 1 << 20
  /// The number of keys in the first page read from etcd. Eight maximum-size values in base64 are
  /// half of the client's response limit.
  static let firstPageKeys = 8
  /// The maximum key count and the target byte size of later pages.
  static let pageKeys = 500
  static let pageBytes = 4 << 20
  /// Bytes of a key that an error message shows.
  static let shownKeyBytes = 100
  /// The number of CSV rows sampled to detect the separator. Parsing them takes about a
  /// millisecond.
  static let separatorSampleRows = 200
  /// The number of a lease's keys that are looked up in the source, one request each, to recognize
  /// an earlier copy.
  static let comparedLeaseKeys = 100
  /// The minimum gap between etcd's revision and the destination's: 11 days at 10,000 writes per
  /// second.
  static let revisionGap: UInt64 = 10_000_000_000
  /// The number of keys that a message lists. Further keys are only counted.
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
