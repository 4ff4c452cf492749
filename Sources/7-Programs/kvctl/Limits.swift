internal import ClientProtocol

/// What kvctl reads or keeps at most.
enum Limits {
  /// Bytes of a value or a transaction read from a file: what one entry of the log can hold
  /// (EntryFormat.payloadLimit); the server's own, lower limits answer for themselves.
  static let inputBytes = 16 << 20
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
  /// Pauses of processors that a benchmark remembers: a hundred a second for a quarter of an hour,
  /// 1.6 MB.
  static let machinePauses = 100_000
  /// Requests that one event loop of a benchmark sends in one go: a millisecond of work.
  static let requestsOfTurn = 64
  /// Symbolic links that are followed to an output file: as many as Linux follows.
  static let symbolicLinks = 40
  /// Bytes of a snapshot that are copied to a stream at a time.
  static let copiedBytes = 1 << 20
  /// Nodes of a local cluster: more processes than that help nobody on one machine.
  static let localNodes = 9
  /// Bytes of a value that a command is told through its environment; Linux takes 128 KiB with the
  /// name. Longer ones it reads from its standard input.
  static let variableBytes = 120 << 10
  /// How often signals and the lease are checked while a command runs: a third of the time between
  /// SIGTERM and SIGKILL under the shortest lease.
  static let commandPollInterval: Duration = .milliseconds(50)
  /// Keys of a lease that an import looks up in its source, one request each, to recognise it.
  static let comparedLeaseKeys = 100
  /// How long to wait after SIGKILL. Freeing tens of gigabytes takes seconds; what is left then is
  /// another user's, or blocked in the kernel.
  static let killTimeout: Duration = .seconds(10)
  /// Seconds for which the certificate that kvctl issues to itself is valid, and for which it is
  /// used for new connections. The difference allows for nodes whose clocks are ahead.
  static let certificateLifetime: Double = 3600
  static let certificateReuse: Double = 60
}
