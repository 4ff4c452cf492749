public import BinaryCodec
public import ClientProtocol
internal import JSONText
internal import RaftTypes

extension KeyValueClient {
  /// Writes a key.
  ///
  /// - Parameter condition: a precondition on the key; `compareFailed` is thrown if it is false.
  /// - Parameter lease: the key is deleted when this lease ends.
  /// - Parameter timeToLive: the key is deleted after this time (at least one second) unless it is
  ///   written again. Cannot be combined with `lease` or a condition.
  /// - Parameter lock: a lock (`HeldLock.proof`) that must still be held; otherwise `lockLost` is
  ///   thrown.
  /// - Parameter ifUnknown: `.sendAgain` is safe for an unconditional put unless the key may be
  ///   written in between, because the retry could overwrite that write. Even a later write by this
  ///   client can be overwritten, if a stalled node resumes and forwards an earlier attempt.
  @discardableResult
  public func put(
    _ key: Bytes, _ value: Bytes, if condition: PutCondition? = nil, lease: LeaseID? = nil,
    timeToLive: Duration? = nil, holding lock: LockGuard? = nil, wantsPrevious: Bool = false,
    ifUnknown: UnknownOutcomePolicy = .fail
  ) async throws(ClientError) -> PutResponse {
    let request = HTTPRequest.put(
      key, value, if: condition, lease: lease, timeToLive: timeToLive,
      wantsPrevious: wantsPrevious
    ).holding(lock)
    let retryPolicy = RequestRetryPolicy.deduplicatedWrite(ifUnknown: ifUnknown)
    return try await perform(request, retryPolicy) { reply throws(ReplyDecodingError) in
      try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        try JSONReplyParser.put(&scanner)
      }
    }
  }

  /// Writes a key and value given as text or any other `Storable` values.
  @_disfavoredOverload @discardableResult
  public func put(
    _ key: some Storable, _ value: some Storable, if condition: PutCondition? = nil,
    lease: LeaseID? = nil, timeToLive: Duration? = nil, holding lock: LockGuard? = nil,
    wantsPrevious: Bool = false, ifUnknown: UnknownOutcomePolicy = .fail
  ) async throws(ClientError) -> PutResponse {
    try await put(
      key.storedBytes, value.storedBytes, if: condition, lease: lease, timeToLive: timeToLive,
      holding: lock, wantsPrevious: wantsPrevious, ifUnknown: ifUnknown)
  }

  /// Deletes one key.
  @_disfavoredOverload @discardableResult
  public func delete(
    _ key: some Storable, holding lock: LockGuard? = nil, ifUnknown: UnknownOutcomePolicy = .fail
  ) async throws(ClientError) -> DeleteResponse {
    try await delete(.key(key.storedBytes), holding: lock, ifUnknown: ifUnknown)
  }

  /// Deletes every key in a range. `KeyRange.all` and an empty prefix delete **all keys**.
  ///
  /// - Parameter all: has no effect. Requiring it would break programs written for any release.
  /// - Parameter lock: a lock that must still be held; otherwise `lockLost` is thrown.
  @discardableResult
  public func delete(
    _ range: KeyRange, all: Bool = false, holding lock: LockGuard? = nil,
    ifUnknown: UnknownOutcomePolicy = .fail
  ) async throws(ClientError) -> DeleteResponse {
    var target: URLBuilder
    if range.end == .single {
      target = URLBuilder("/v1/kv", key: range.start)
    } else {
      target = URLBuilder("/v1/kv")
      target.add(range.forDeletion)
    }
    let request = HTTPRequest(.delete, target.text).holding(lock)
    return try await perform(request, .deduplicatedWrite(ifUnknown: ifUnknown)) {
      reply throws(ReplyDecodingError) in
      try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        try JSONReplyParser.delete(&scanner)
      }
    }
  }

  /// Atomically adds to the integer stored as text in a key. A missing key counts as 0. Throws
  /// `notANumber` if the value is not an integer.
  @discardableResult
  public func add(
    _ amount: Int64 = 1, to key: some Storable, holding lock: LockGuard? = nil,
    ifUnknown: UnknownOutcomePolicy = .fail
  ) async throws(ClientError) -> IncrementResponse {
    var writer = JSONWriter()
    writer.beginObject()
    writer.name("by")
    writer.value(Int(amount))
    writer.endObject()
    let target = URLBuilder("/v1/kv", key: key.storedBytes).text + "/add"
    let request = HTTPRequest(.post, target, body: writer.bytes[...]).holding(lock)
    return try await perform(request, .deduplicatedWrite(ifUnknown: ifUnknown)) {
      reply throws(ReplyDecodingError) in
      try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        try JSONReplyParser.increment(&scanner)
      }
    }
  }
}

extension HTTPRequest {
  /// Makes the request conditional on `lock` still being held.
  func holding(_ lock: LockGuard?) -> HTTPRequest {
    guard let lock else { return self }
    var guarded = self
    guarded.headers.append(("If-Lock", lock.headerText))
    return guarded
  }

  /// Builds the HTTP request that `KeyValueClient.put` sends.
  package static func put(
    _ key: Bytes, _ value: Bytes, if condition: PutCondition? = nil, lease: LeaseID? = nil,
    timeToLive: Duration? = nil, wantsPrevious: Bool = false
  ) -> HTTPRequest {
    var target = URLBuilder("/v1/kv", key: key)
    if let lease { target.add("lease", lease.number) }
    if let timeToLive { target.add("ttl", "\(timeToLive.milliseconds)ms") }
    if wantsPrevious { target.add("prev", "true") }
    var request = HTTPRequest(.put, target.text, body: value)
    switch condition {
    case nil: break
    case .absent: request.headers.append(("If-None-Match", "*"))
    case .modRevision(let revision):
      request.headers.append(("If-Match", String(revision.number)))
    }
    return request
  }

  /// Builds the HTTP request for a linearizable read of one key.
  package static func get(_ key: Bytes) -> HTTPRequest {
    HTTPRequest(.get, URLBuilder("/v1/kv", key: key).text)
  }
}
