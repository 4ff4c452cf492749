internal import ClientProtocol

/// Size and timing limits for loads, imports and exports.
enum Limits {
  /// The maximum line length for `load`: the largest key and value with every byte escaped as
  /// `\u00HH`, plus room for other JSON fields.
  static let lineBytes = 6 * (SizeLimits.keyBytes + SizeLimits.valueBytes) + (64 << 10)
  /// The maximum total size of the keys and values that `load` has in flight. It is a quarter of
  /// what a node allows for all its clients together.
  static let loadBytes = 16 << 20
  /// The maximum total size of the keys and values in a batched transaction. Encoded in base64,
  /// this is a third of a node's request body limit.
  static let batchBytes = 1 << 20
  /// The number of keys in the first page read from etcd. Even eight maximum-size values, encoded
  /// in base64, fit within the client's response size limit.
  static let firstPageKeys = 8
  /// The maximum number of keys in a page read from etcd. `pageBytes` is the target size of a page.
  /// etcd counts all remaining keys for each page, so small pages would prolong the verification.
  static let pageKeys = 2000
  static let pageBytes = 4 << 20
  /// The number of changes that are collected before they are written: a few transactions.
  static let pendingChanges = 500
  /// The maximum number of bytes of a key that are shown in an error message.
  static let shownKeyBytes = 100
  /// The maximum number of cells in a CSV row: as many as a spreadsheet has columns.
  static let rowCells = 16_384
  /// The number of CSV rows sampled to detect the separator. Parsing them takes about a
  /// millisecond.
  static let separatorSampleRows = 200
  /// To determine whether an earlier import created a destination lease, the lease's keys are
  /// looked up in etcd, with one request per key. This is the maximum number of keys to look up.
  static let comparedLeaseKeys = 100
  /// The minimum distance by which the destination's revision is raised above etcd's. At 10,000
  /// writes per second, etcd would need 11 days to catch up.
  static let revisionGap: UInt64 = 10_000_000_000
  /// The minimum distance by which etcd's revision must be above Quoin's when an export starts. At
  /// 10,000 writes per second, Quoin would need almost three hours to catch up.
  static let exportRevisionMargin: UInt64 = 100_000_000
  /// The maximum number of keys listed in a message. Further keys are only counted.
  static let shownKeys = 10
  /// The maximum number of concurrent requests during a copy: enough for the server to batch
  /// their commits, and within the size of the client's connection pool.
  static let copyRequests = 32
  /// How many times a copy tries an operation whose result a concurrent change can undo. One
  /// retry normally suffices, so repeated failures indicate a persistent cause.
  static let copyAttempts = 5
  /// The lease TTLs that a node grants: up to 100 years. Copies get the nearest TTL in this range.
  static let leaseSeconds: ClosedRange<UInt64> = 1...3_155_760_000
  /// The lease TTLs that etcd grants with its default election timeout: up to 285 years.
  static let etcdLeaseSeconds: ClosedRange<UInt64> = 2...9_000_000_000
  /// The maximum number of leases per renewal request. It is a fifth of the server's limit, so that
  /// a renewal does not delay other writes for long.
  static let leasesPerRenewal = 2000
  /// The maximum number of leases per renewal request to etcd. Its gateway stops reading a request
  /// once it responds, so the request must fit its 4 KiB buffer.
  static let leasesPerEtcdRenewal = 64
  /// How often an import looks for leases to renew: a tenth of the shortest TTL.
  static let leaseScanInterval: Duration = .milliseconds(100)
  /// The maximum time between renewals of a copied lease, which also bounds how long its loss can
  /// go unnoticed.
  static let leaseRenewalInterval: Duration = .seconds(10)
  /// The minimum time between two requests for etcd's list of leases.
  static let leaseListInterval: Duration = .seconds(1)
  /// How long an import sleeps before it checks the watch buffer again: about the duration of one
  /// commit.
  static let changePollInterval: Duration = .milliseconds(10)
  /// An import fails if etcd's watch delivers nothing for this long although etcd is known to have
  /// newer revisions.
  static let watchStallTimeout: Duration = .seconds(60)
}
