/// A query parameter. Each route lists those it takes.
struct Parameter: Sendable {
  let name: String
  /// What it means: one line of Markdown, as the reference has it.
  let summary: String
  /// Whether it may be given several times.
  let isList: Bool

  init(_ name: String, _ summary: String, isList: Bool = false) {
    self.name = name
    self.summary = summary
    self.isList = isList
  }
}

extension Parameter {
  static let timeout = Parameter(
    "timeout_ms", "request timeout (default 5,000, at most 60,000); for a watch, its duration")
  static let prev = Parameter("prev", "return the previous value")
  static let revision = Parameter("revision", "read at this past revision")
  static let consistency = Parameter(
    "consistency", "`linearizable` (default), `lease` or `stale`")

  static let lease = Parameter("lease", "lease to attach the key to")
  static let timeToLive = Parameter(
    "ttl", "expire the key after this duration, such as `30s`, `5m` or `1h`")
  static let after = Parameter("after", "long poll: wait for a change after this revision")
  static let wait = Parameter("wait", "how long to poll, such as `30s`; at most one minute")
  static let key = Parameter("key", "the key to watch")
  static let keys = Parameter("key", "a key; repeat to read several together", isList: true)
  static let from = Parameter("from_revision", "start at this revision, which may be in the past")
  static let putsOnly = Parameter("puts_only", "omit delete events")
  static let deletesOnly = Parameter("deletes_only", "omit put events")
  static let progress = Parameter(
    "progress_ms", "send a progress notification after this idle time")
  static let time = Parameter("time_ms", "Unix time in milliseconds")
  static let written = Parameter("written", "the revision to look up")
  static let sentAgo = Parameter("sent_ms_ago", "time since the write was first sent")
  static let token = Parameter("token", "the lock's fencing token")
  static let raw = Parameter("raw", "return only the value's bytes")

  static let all = Parameter(
    "all", "delete every key; guards against an accidentally empty `prefix`")
  static let prefix = Parameter("prefix", "key prefix")
  static let start = Parameter("start", "range start, inclusive")
  static let end = Parameter("end", "range end, exclusive")
  static let itemLimit = Parameter("limit", "maximum items per page")
  static let byteLimit = Parameter("max_bytes", "maximum key and value bytes per page")
  static let cursor = Parameter("cursor", "the previous page's cursor")
  static let order = Parameter("order", "`ascending` or `descending`")
  static let keysOnly = Parameter("keys_only", "omit values")
  static let countOnly = Parameter("count_only", "return only the count")

  static let verbose = Parameter("verbose", "list each check")
  static let term = Parameter("term", "snapshot term")
  static let index = Parameter("index", "snapshot index")
  static let offset = Parameter("offset", "byte offset to resume from")
  static let exclude = Parameter("exclude", "an etcd alarm to ignore; Quoin has no alarms")
  static let serializable = Parameter(
    "serializable", "`true` checks only this node, not its leader")
}
