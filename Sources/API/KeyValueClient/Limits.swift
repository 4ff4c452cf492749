/// What the client will hold, read or wait for at most.
enum Limits {
  /// Bytes of a reply's body. A transaction returns about 10 MiB at most, and a control character
  /// takes six bytes in JSON. It keeps a broken server from filling the memory.
  static let replyBytes = 80 << 20
  /// A key or value up to this length is sent as text whatever its escapes cost, so that requests
  /// stay readable.
  static let plainTextBytes = 64
  /// For so long a watch of etcd may say nothing: it tells its progress every ten minutes.
  static let etcdSilence: Duration = .seconds(1500)
  /// Extra time for etcd to list its leases, which it cannot page: a million take some seconds.
  static let etcdLeaseList: Duration = .seconds(5)
  /// Characters of an etcd error message that are shown; etcd's own have fewer than 100.
  static let etcdMessageLength = 300
  /// Requests in flight on one client. Each holds a connection and its buffers, about 100 KiB at
  /// worst of what a kernel gives both directions: 1024 stay within 100 MiB and the usual 1024
  /// descriptors of a shell.
  static let inFlight = 1000
  /// Idle connections kept for one endpoint: the bursts of a busy program; more are closed when
  /// done.
  static let idlePerEndpoint = 64
  /// Requests written to one connection before their replies: a server answers in order, so more
  /// only wait.
  static let pipelined = 128
  /// No further attempt is begun with less time than this: a commit takes a few milliseconds, a
  /// busy disk some tens.
  static let leastAttempt: Duration = .milliseconds(50)
  /// Keys of one page of `range`: a page of small records stays near a millisecond of the server's
  /// time.
  static let pageItems: UInt32 = 1000
  /// Nested transactions read back from a reply; the server accepts far fewer.
  static let transactionDepth = 8
  /// Bytes of an error document that are read where a download is refused.
  static let errorBytes = 64 << 10
  /// A download on which nothing comes for so long is given up: a node reads its disk in
  /// milliseconds, an election takes a second.
  static let downloadSilence: Duration = .seconds(10)
  /// A watch hears this often, in milliseconds, that nothing happened: it costs a node some
  /// microseconds, and tells a connection that is silent from one that is dead.
  static let watchProgress: UInt64 = 2000
  /// So long without a word, and a watch goes on at another node: the time of three such lines.
  static let watchSilence: Duration = .seconds(6)
  /// A watch or a wait gives up when no node has served it, and TLS handshakes have been rejected,
  /// for this many of the client's deadlines: 15 s by default, longer than a node takes to load
  /// new certificates or the cluster to elect a leader.
  static let rejectedDeadlines = 3
  /// Bytes of the events of one revision that are collected before they are handed out together. A
  /// deletion of a million keys has some tens of MB.
  static let revisionEvents = 10_000_000
  /// Writes that one client gives a name, in a second on average and at once: a cluster has room
  /// for some 500 a second of all its clients.
  static let namesPerSecond = 20
  static let namesAtOnce = 1000
  /// A client with a password logs in once it has been in use for this long, which spares a single
  /// command the extra request.
  static let firstLogin: Duration = .milliseconds(500)
  /// A login fails for as long as authentication is disabled.
  static let loginRetry: Duration = .seconds(60)
  /// Well within a token's twelve hours, because an expired one is audited as a denied attempt.
  static let tokenRenewal: Duration = .seconds(3600)
  /// How long a client gives no names when the cluster did not take one.
  static let pauseOfNames: Duration = .seconds(60)
}
