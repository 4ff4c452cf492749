internal import BinaryCodec
internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import JSONText

/// Parsers for values that several routes share.
extension Request {
  /// Returns the request's `timeout_ms`, or nil if absent.
  func duration(_ limits: Limits) throws(ClientError) -> TimeSpan? {
    try parameters.number(.timeout, atMost: limits.maxTimeoutMilliseconds)
      .map { .milliseconds(UInt64($0)) }
  }

  /// Returns what the password check has left of `timeout_ms`, because the client gives up soon
  /// after that time. A quarter always remains, so that a busy host still serves the request.
  func timeout(_ limits: Limits) throws(ClientError) -> TimeSpan? {
    try duration(limits).map { whole in
      let spent = min(passwordCheckMilliseconds, whole.milliseconds * 3 / 4)
      return .milliseconds(whole.milliseconds - spent)
    }
  }

  /// Creates a context for a request that needs several calls to the node. The caller must end it.
  func newContext(on server: HTTPServer, timeout: TimeSpan? = nil) -> RequestContext {
    let context = RequestContext(
      server.services, caller: caller, timeout: timeout ?? server.limits.defaultTimeout)
    (context.minIndex, context.watchAdmission) = (fields.minIndex, account)
    context.address = client.address
    return context
  }

  /// Checks the caller's role again, and returns an error if access is now denied. Used for
  /// responses that bypass the replica's permission checks. The role may have been revoked while
  /// the request waited for an earlier one on the same connection.
  func denial(on server: HTTPServer) -> ClientError? {
    if credential == .rootCertificate,
      Routes.openToRootCertificate.contains(where: { $0 === route })
    {
      return nil
    }
    // Reject the request while the node is replaying its log, because an unapplied entry may delete
    // the user or enable authentication.
    if server.services.isReplayingLog, route.access != .anonymous, credential != .rootCertificate,
      !Routes.openDuringLogReplay.contains(route.name)
    {
      return .replayingLog
    }
    return server.services.denial(
      of: caller, from: client.address, as: route.access, for: route.name)
  }

  var writeOptions: WriteOptions {
    WriteOptions(idempotencyKey: fields.options?.idempotencyKey, lock: fields.options?.lock)
  }

  /// The range of `prefix=` or of `start=` and `end=`; nil when none is given.
  func range() throws(ClientError) -> KeyRange? {
    try KeyRange(
      prefix: parameters[.prefix], start: parameters[.start], end: parameters[.end])
  }

  func lease() throws(ClientError) -> LeaseID? {
    guard let number = try parameters.number(.lease) else { return nil }
    guard number > 0 else {
      throw .badRequest("lease must be a lease ID greater than 0; omit it for no lease")
    }
    return LeaseID(number)
  }

  /// Parses a duration such as `30s`, `500ms`, `5m` or `1h` into milliseconds.
  func duration(_ name: String, _ text: Bytes) throws(ClientError) -> UInt64 {
    let duration = DurationText(text)
    guard let milliseconds = duration.milliseconds(defaultUnit: .milliseconds) else {
      throw .badRequest("\(name) must be a duration such as 30s, 500ms, 5m or 1h")
    }
    bareDuration = bareDuration ?? BareDuration(name, duration)
    return milliseconds
  }

  func duration(_ parameter: QueryParameter) throws(ClientError) -> UInt64? {
    guard let text = parameters[parameter] else { return nil }
    return try duration(parameter.name, text)
  }

  /// Returns the TTL in milliseconds from the fields `ttl` and `ttl_ms`, or nil without either.
  func timeToLive(_ text: Bytes?, milliseconds: UInt64?) throws(ClientError) -> UInt64? {
    var timeToLive = milliseconds
    if let text {
      guard milliseconds == nil else { throw .badRequest("specify ttl or ttl_ms, not both") }
      timeToLive = try duration("ttl", text)
    }
    guard let timeToLive, timeToLive < Limits.leaseMilliseconds else { return timeToLive }
    throw bareDuration?.rejection ?? .badRequest("ttl must be at least 1s")
  }

  func consistency() throws(ClientError) -> Consistency {
    guard let name = parameters[.consistency] else { return .linearizable }
    switch String(decoding: name, as: UTF8.self) {
    case "linearizable": return .linearizable
    case "lease": return .lease
    case "stale": return .stale
    default: throw .badRequest("consistency must be linearizable, lease or stale")
    }
  }

  func order() throws(ClientError) -> RangeQuery.Order {
    guard let name = parameters[.order] else { return .ascending }
    return try RangeQuery.Order(name: String(decoding: name, as: UTF8.self))
  }

  /// Returns N from the body `{"name":N}`, or nil if the field or the whole body is missing.
  func number(_ name: String) throws(ClientError) -> UInt64? {
    guard !body.isEmpty else { return nil }
    do throws(JSONError) {
      var scanner = JSONScanner(body)
      var number: UInt64?
      try scanner.beginObject()
      while let member = try scanner.nextMember() {
        guard member == name else { throw .expected("only the field '\(name)'", at: 0) }
        number = try scanner.readUInt64()
      }
      try scanner.finish()
      return number
    } catch {
      throw .badRequest("the body is not {\"\(name)\":N}: \(error)")
    }
  }
}

extension KeyRange {
  /// - Throws: `badRequest` if `prefix` is combined with a bound, or `start` does not sort before
  ///   `end`.
  init?(prefix: Bytes?, start: Bytes?, end: Bytes?) throws(ClientError) {
    switch (prefix, start, end) {
    case (nil, nil, nil): return nil
    case (let prefix?, nil, nil): self = .prefix(prefix)
    case (nil, let start?, nil): self.init(start: start, end: .unbounded)
    case (nil, let start, let end?):
      let first = start ?? []
      guard first.lexicographicallyPrecedes(end) else {
        throw .badRequest("start must sort before end")
      }
      self.init(start: first, end: .before(end))
    case (_?, _, _): throw .badRequest("specify prefix, or start and end, not both")
    }
  }
}

extension RangeQuery.Order {
  init(name: String) throws(ClientError) {
    switch name {
    case "ascending", "asc": self = .ascending
    case "descending", "desc": self = .descending
    default: throw .badRequest("order must be ascending or descending")
    }
  }
}

extension ClientError {
  /// Rejects an empty prefix or start, which usually comes from an unset shell variable.
  static let emptyBound = badRequest(
    #"prefix or start is empty; omit start to begin at the first key, or specify "all":true"#)
}
