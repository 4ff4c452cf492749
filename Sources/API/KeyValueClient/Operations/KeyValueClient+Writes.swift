public import BinaryCodec
public import ClientProtocol
internal import JSONText
internal import RaftTypes

extension KeyValueClient {
  /// Writes a key.
  ///
  /// - Parameter condition: only if this holds of the key; else throws `compareFailed`.
  /// - Parameter lease: the key goes when this lease ends.
  /// - Parameter timeToLive: the key goes after so long, a second at least, unless it is put again.
  ///   Not together with `lease` or a condition.
  /// - Parameter lock: only while this lock is held (`HeldLock.proof`); else throws `lockLost`.
  /// - Parameter ifUnknown: `.sendAgain` is safe for an unconditional put unless the same key may
  ///   be written in between: then that write may be overwritten by the repetition. Also a later
  ///   one of this client, should a node that was frozen with an earlier attempt go on after all.
  @discardableResult
  public func put(
    _ key: Bytes, _ value: Bytes, if condition: PutCondition? = nil, lease: LeaseID? = nil,
    timeToLive: Duration? = nil, holding lock: LockGuard? = nil, wantsPrevious: Bool = false,
    ifUnknown: UnknownOutcome = .fail
  ) async throws(ClientError) -> PutAnswer {
    let request = HTTPRequest.put(
      key, value, if: condition, lease: lease, timeToLive: timeToLive,
      wantsPrevious: wantsPrevious
    ).holding(lock)
    let effect = Effect.named(ifUnknown: ifUnknown)
    return try await perform(request, effect) { reply throws(ReplyFault) in
      try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
        try ReplyReader.put(&scanner)
      }
    }
  }

  /// The same for text, or for bytes in another shape.
  @_disfavoredOverload @discardableResult
  public func put(
    _ key: some Storable, _ value: some Storable, if condition: PutCondition? = nil,
    lease: LeaseID? = nil, timeToLive: Duration? = nil, holding lock: LockGuard? = nil,
    wantsPrevious: Bool = false, ifUnknown: UnknownOutcome = .fail
  ) async throws(ClientError) -> PutAnswer {
    try await put(
      key.storedBytes, value.storedBytes, if: condition, lease: lease, timeToLive: timeToLive,
      holding: lock, wantsPrevious: wantsPrevious, ifUnknown: ifUnknown)
  }

  /// Deletes one key.
  @_disfavoredOverload @discardableResult
  public func delete(
    _ key: some Storable, holding lock: LockGuard? = nil, ifUnknown: UnknownOutcome = .fail
  ) async throws(ClientError) -> DeleteAnswer {
    try await delete(.key(key.storedBytes), holding: lock, ifUnknown: ifUnknown)
  }

  /// Deletes every key of a range.
  ///
  /// - Parameter all: the range may be all keys there are; a server refuses that otherwise, since a
  ///   prefix that was left empty means the same.
  /// - Parameter lock: only while this lock is held; else throws `lockLost`.
  @discardableResult
  public func delete(
    _ range: KeyRange, all: Bool = false, holding lock: LockGuard? = nil,
    ifUnknown: UnknownOutcome = .fail
  ) async throws(ClientError) -> DeleteAnswer {
    guard all else { return try await delete(range, saying: nil, lock, ifUnknown) }
    do throws(ClientError) {
      return try await delete(range, saying: "all", lock, ifUnknown)
    } catch {
      // A server before this parameter refuses it, and needs none.
      guard error.code == .badRequest else { throw error }
      return try await delete(range, saying: nil, lock, ifUnknown)
    }
  }

  private func delete(
    _ range: KeyRange, saying word: String?, _ lock: LockGuard?, _ ifUnknown: UnknownOutcome
  ) async throws(ClientError) -> DeleteAnswer {
    var target: RequestTarget
    if range.end == .single {
      target = RequestTarget("/v1/kv", key: range.start)
    } else {
      target = RequestTarget("/v1/kv")
      target.add(range.deleted)
    }
    if let word { target.add(word, "true") }
    let request = HTTPRequest(.delete, target.text).holding(lock)
    return try await perform(request, .named(ifUnknown: ifUnknown)) { reply throws(ReplyFault) in
      try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
        try ReplyReader.delete(&scanner)
      }
    }
  }

  /// Adds to the whole number that a key holds as text, 0 if the key does not exist: no write of
  /// another client is lost in between. Throws `notANumber` when it holds anything else.
  @discardableResult
  public func add(
    _ amount: Int64 = 1, to key: some Storable, holding lock: LockGuard? = nil,
    ifUnknown: UnknownOutcome = .fail
  ) async throws(ClientError) -> SumAnswer {
    var writer = JSONWriter()
    writer.beginObject()
    writer.name("by")
    writer.value(Int(amount))
    writer.endObject()
    let target = RequestTarget("/v1/kv", key: key.storedBytes).text + "/add"
    let request = HTTPRequest(.post, target, body: writer.bytes[...]).holding(lock)
    return try await perform(request, .named(ifUnknown: ifUnknown)) { reply throws(ReplyFault) in
      try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
        try ReplyReader.sum(&scanner)
      }
    }
  }
}

extension HTTPRequest {
  /// Done only while this lock is held.
  func holding(_ lock: LockGuard?) -> HTTPRequest {
    guard let lock else { return self }
    var guarded = self
    guarded.headers.append(("If-Lock", lock.headerText))
    return guarded
  }

  /// The put that `KeyValueClient.put` sends.
  package static func put(
    _ key: Bytes, _ value: Bytes, if condition: PutCondition? = nil, lease: LeaseID? = nil,
    timeToLive: Duration? = nil, wantsPrevious: Bool = false
  ) -> HTTPRequest {
    var target = RequestTarget("/v1/kv", key: key)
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

  /// The linearizable get that `KeyValueClient.get` sends.
  package static func get(_ key: Bytes) -> HTTPRequest {
    HTTPRequest(.get, RequestTarget("/v1/kv", key: key).text)
  }
}
