internal import ClientProtocol
internal import Determinism

/// What the API accepts, holds and waits for at most. Whoever makes a server may set every number;
/// `/v1/cluster/limits` reports them.
package struct Limits: Hashable, Sendable {
  /// See `SizeLimits`; only tests choose others.
  package var keyBytes = SizeLimits.keyBytes
  package var valueBytes = SizeLimits.valueBytes
  /// Comparisons and steps of a transaction, nested ones included.
  package var transactionOperations = SizeLimits.transactionOperations
  /// Longest body. It holds the largest value as base64, but not 128 of them: one entry must stay a
  /// fraction of a log segment.
  package var bodyBytes = 4 << 20

  /// Longest request line and longest single header. A key of `keyBytes` is three times as long
  /// when every byte is percent-encoded; the rest is for the query, whose cursor holds a key too.
  package var headerFieldBytes = 32 << 10
  /// Request line and headers together.
  package var headerBytes = 48 << 10
  package var headerCount = 64

  /// Items of a page when the client names no limit, and at most.
  package var pageItems: UInt32 = 1000
  package var pageItemsMost: UInt32 = 10_000
  /// Bytes of keys and values of a page when the client names no limit, and at most: rendering the
  /// largest holds the event loop for about 10 ms.
  package var pageBytes: UInt32 = 1 << 20
  package var pageBytesMost: UInt32 = 8 << 20

  /// How long a request waits for its answer when the client names no `timeout_ms`, and at most.
  package var timeoutMilliseconds: UInt32 = 5_000
  package var timeoutMillisecondsMost: UInt32 = 60_000

  /// Connections of all listeners: ten thousand clients that mostly wait, and some thousands more.
  /// An idle one costs a few KiB here and its socket (docs/reference/PERFORMANCE.md has the
  /// figure). A node that may open fewer files takes fewer.
  package var connections = 16_384
  /// Refused connections that stay open until their clients have read the refusal; more are closed
  /// without a word. They come out of the files that a node keeps for itself.
  package var connectionsLeaving = 128
  /// Requests of one connection that wait for their answer; at this number the socket is not read
  /// any more. What the last read brought along (at most 64 KiB of requests) is still served.
  package var pipelined = 128
  /// Requests of all connections that wait for their answer; more are answered 429. A thousand busy
  /// clients fit; at 20,000 writes/s it is 50 ms of work, and who is let in is to be answered
  /// within 100 ms. A longer queue adds latency and no throughput.
  package var inFlight = 1024
  /// How many such answers leave in a hundredth of a second; the others wait for their turn
  /// (`RefusalLine`). Two thousand a second take some hundredths of a processor on either side.
  package var refusalPace = 20
  /// Bytes of request bodies held by all connections, and of answers that wait behind an earlier
  /// one of their connection; more are answered 429.
  package var inFlightBytes = 64 << 20
  /// Bytes of answers that one connection has not taken yet; a reader that lags further is cut off.
  /// A single response may be larger.
  package var unsentBytes = 32 << 20
  /// The same of all connections together; at this number the one that is written to is cut off. A
  /// crowd of slow readers costs memory of this order, whatever each of them may do alone.
  package var unsentBytesOfAll = 256 << 20
  /// Bytes of a snapshot that are read from the disk, and wait for the client, at a time: a reading
  /// of some 100 µs, and a hundredth of a second of a fast network.
  package var snapshotPiece = 256 << 10
  /// Snapshots that are downloaded at once: one is an operator's work, several a mistake, and each
  /// takes the disk's time from the log.
  package var downloads = 4

  /// Timeouts count in ticks of the server's sweep; a deadline is met one tick late at most.
  package var tickMilliseconds: Int64 = 500
  /// From a request's first byte to the end of its head. A slow network needs one tick.
  package var headTicks: UInt64 = 20
  /// From a request's head to the end of its body: `bodyBytes` at 1 Mbit/s.
  package var bodyTicks: UInt64 = 70
  /// Between requests. Longer than the 60 s after which most clients and proxies drop an idle
  /// connection, so that it is not this side that closes while a request is under way.
  package var idleTicks: UInt64 = 150
  /// How long answers may wait for a client that takes fewer than `takenBytes` of them meanwhile.
  package var stalledTicks: UInt64 = 20
  /// A network of 1 Mbit/s carries them in that time, as it does `bodyBytes`.
  package var takenBytes = 1 << 20
  /// After a refusal that closes the connection: how long what the client still sends is thrown
  /// away, so that it reads the refusal before it meets a reset (RFC 9112, section 9.6).
  package var lingerTicks: UInt64 = 4

  /// Bytes of a response's head, its `Allow` apart: the names of all fields are 330, a date 29,
  /// each of at most nine numbers 20, and the dashboard's policy 190.
  static let responseHeadBytes = 768
  /// Longest value that the OpenAPI document keeps on one line: with its name, it fits a screen.
  static let openAPIColumns = 88
  /// Longest `Idempotency-Key`, and longest name of a lock, an office or a user.
  static let nameBytes = 1024
  /// Shortest life of a lease: it outlives a lost packet that is sent again.
  static let leaseMilliseconds: UInt64 = 1000
  /// Leases that one request renews.
  static let leasesAtOnce = 10_000
  /// How many may hold a semaphore at a time.
  static let slots = 1000
  /// Longest wait for a lock or an office: a day.
  static let waitMilliseconds: UInt64 = 86_400_000
  /// How long a lock waiter without a `timeout_ms` bears with a cluster that has no leader.
  static let lockOutage = TimeSpan.seconds(15)
  /// Longest wait for the next value of a key.
  static let keyWaitMilliseconds: UInt64 = 60_000
  /// A web session without a `ttl` ends half an hour after its last use.
  static let sessionMilliseconds: UInt64 = 1_800_000
  /// Keys that are named one by one in one read: etcd's bound of a transaction.
  static let keysAtOnce = 128
  /// Longest `host:port` of a member: a DNS name, brackets and a port. The log cannot be read with
  /// one of more than 300 bytes, and a port may be padded with any number of zeros.
  static let memberAddressBytes = 261

  package init() {}

  var defaultTimeout: TimeSpan { .milliseconds(UInt64(timeoutMilliseconds)) }
}
