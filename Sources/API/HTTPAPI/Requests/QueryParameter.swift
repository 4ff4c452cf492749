/// The definition of a query parameter. Each route lists those it accepts.
struct QueryParameter: Sendable {
  let name: String
  /// One line of Markdown for the API reference.
  let summary: String
  /// Whether the parameter may be repeated.
  let isList: Bool

  init(_ name: String, _ summary: String, isList: Bool = false) {
    self.name = name
    self.summary = summary
    self.isList = isList
  }
}

extension QueryParameter {
  static let timeout = QueryParameter(
    "timeout_ms", "request timeout (default 5,000, at most 60,000); for a watch, its duration")
  static let prev = QueryParameter("prev", "return the previous value")
  static let revision = QueryParameter("revision", "read at this past revision")
  static let consistency = QueryParameter(
    "consistency", "`linearizable` (default), `lease` or `stale`")

  static let lease = QueryParameter("lease", "lease to attach the key to")
  static let timeToLive = QueryParameter(
    "ttl", "expire the key after this duration, such as `30s`, `5m` or `1h`")
  static let timeToLiveMilliseconds = QueryParameter("ttl_ms", "`ttl` as a number of milliseconds")
  static let after = QueryParameter("after", "long poll: wait for a change after this revision")
  static let wait = QueryParameter("wait", "how long to poll, such as `30s`; at most one minute")
  static let key = QueryParameter("key", "the key to watch")
  static let keys = QueryParameter("key", "a key; repeat to read several together", isList: true)
  static let from = QueryParameter(
    "from_revision", "start at this revision, which may be in the past")
  static let putsOnly = QueryParameter("puts_only", "omit delete events")
  static let deletesOnly = QueryParameter("deletes_only", "omit put events")
  static let progress = QueryParameter(
    "progress_ms", "send a progress notification after this idle time")
  static let time = QueryParameter("time_ms", "Unix time in milliseconds")
  static let written = QueryParameter("written", "the revision to look up")
  static let sentAgo = QueryParameter("sent_ms_ago", "time since the write was first sent")
  static let token = QueryParameter("token", "the lock's fencing token")
  static let resume = QueryParameter("resume", "set by a redirect: the waiter's lease")
  static let waited = QueryParameter("waited_ms", "set by a redirect: the part of `wait` used up")
  static let ifVersion = QueryParameter(
    "if_version", "the `version` that the address must have; 0 if it must not exist")
  static let raw = QueryParameter("raw", "return only the value's bytes")

  static let all = QueryParameter(
    "all", "delete every key; guards against an accidentally empty `prefix`")
  static let prefix = QueryParameter("prefix", "key prefix")
  static let start = QueryParameter("start", "range start, inclusive")
  static let end = QueryParameter("end", "range end, exclusive")
  static let itemLimit = QueryParameter("limit", "maximum items per page")
  static let byteLimit = QueryParameter("max_bytes", "maximum key and value bytes per page")
  static let cursor = QueryParameter("cursor", "the previous page's cursor")
  static let order = QueryParameter("order", "`ascending` or `descending`")
  static let keysOnly = QueryParameter("keys_only", "omit values")
  static let countOnly = QueryParameter("count_only", "return only the count")

  static let rowLimit = QueryParameter("limit", "maximum rows; 20 by default")
  static let quotaSize = QueryParameter("size", "maximum bytes of keys and values, with history")
  static let quotaKeys = QueryParameter("keys", "maximum number of keys")
  static let warnOnly = QueryParameter("warn_only", "report an excess, but accept the write")
  static let verbose = QueryParameter("verbose", "list each check")
  static let term = QueryParameter("term", "snapshot term")
  static let index = QueryParameter("index", "snapshot index")
  static let offset = QueryParameter("offset", "byte offset to resume from")
  static let exclude = QueryParameter("exclude", "an etcd alarm to ignore; has no effect")
  static let serializable = QueryParameter(
    "serializable", "`true` checks only this node, not its leader")
}
