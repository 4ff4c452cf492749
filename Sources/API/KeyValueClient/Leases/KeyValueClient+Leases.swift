internal import BinaryCodec
public import ClientProtocol
internal import JSONText

// A lease expires unless it is renewed within its TTL. The keys attached to it are then deleted.
extension KeyValueClient {
  /// Grants a lease that the caller must renew. Use `holdLease` for automatic renewal.
  ///
  /// - Parameter timeToLive: how long the lease remains valid after each renewal; at least one
  ///   second.
  public func grantLease(_ timeToLive: Duration) async throws(ClientError) -> LeaseView {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("ttl", "\(timeToLive.milliseconds)ms")
    writer.endObject()
    let request = HTTPRequest(.post, "/v1/leases", body: writer.bytes[...])
    // Retrying is safe. If an earlier attempt also created a lease, nobody renews that lease and it
    // expires.
    return try await lease(request, ifUnknown: .sendAgain)
  }

  /// Restarts the lease's TTL. Throws `leaseNotFound` if the lease has ended, and `lockLost` if
  /// `lock` is no longer held.
  @discardableResult
  public func renewLease(
    _ id: LeaseID, holding lock: LockGuard? = nil
  ) async throws(ClientError) -> LeaseView {
    let request = HTTPRequest(.post, "/v1/leases/\(id.number)/renew").holding(lock)
    return try await lease(request, ifUnknown: .sendAgain)
  }

  /// Revokes the lease and deletes its keys. Throws `leaseNotFound` if it has already ended.
  public func revokeLease(_ id: LeaseID) async throws(ClientError) {
    _ = try await lease(
      HTTPRequest(.delete, "/v1/leases/\(id.number)"), ifUnknown: .sendAgain)
  }

  /// Returns a lease's remaining time and keys, or nil if it has expired or was revoked.
  public func lease(_ id: LeaseID) async throws(ClientError) -> LeaseView? {
    var keys: [Bytes] = []
    do throws(ClientError) {
      while true {
        var target = URLBuilder("/v1/leases/\(id.number)")
        if let last = keys.last { target.add("after", bytes: last) }
        let (lease, more) = try await perform(HTTPRequest(.get, target.text), .read) {
          reply throws(ReplyDecodingError) in
          try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
            try JSONReplyParser.leaseWithKeys(&scanner)
          }
        }
        keys += lease.keys
        guard more, !lease.keys.isEmpty else {
          return LeaseView(id: id, timeToLive: lease.timeToLive, left: lease.left, keys: keys)
        }
      }
    } catch {
      guard error.code == .leaseNotFound else { throw error }
      return nil
    }
  }

  /// A lease's TTL and remaining time, without its keys; nil if it has expired or was revoked.
  ///
  /// Needs no permission on the lease's keys.
  public func leaseTimeToLive(_ id: LeaseID) async throws(ClientError) -> LeaseView? {
    let request = HTTPRequest(.get, "/v1/leases/\(id.number)?ttl_only")
    do {
      return try await read(request, JSONReplyParser.lease).0
    } catch {
      guard error.code == .leaseNotFound else { throw error }
      return nil
    }
  }

  /// All leases, without their keys.
  public func leases() async throws(ClientError) -> [LeaseView] {
    var all: [LeaseView] = []
    while true {
      var target = URLBuilder("/v1/leases")
      if let last = all.last { target.add("after", last.id.number) }
      let page = try await perform(HTTPRequest(.get, target.text), .read) {
        reply throws(ReplyDecodingError) in
        try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
          try JSONReplyParser.leases(&scanner)
        }
      }
      all += page.leases
      guard page.more, !page.leases.isEmpty else { return all }
    }
  }

  private func lease(
    _ request: HTTPRequest, ifUnknown: UnknownOutcomePolicy
  ) async throws(ClientError) -> LeaseView {
    try await perform(request, .write(ifUnknown: ifUnknown)) { reply throws(ReplyDecodingError) in
      try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        try JSONReplyParser.lease(&scanner)
      }
    }
  }
}

extension LeaseView {
  /// The lease's TTL as a `Duration`.
  public var duration: Duration { .milliseconds(Int64(clamping: timeToLive)) }
}

extension Duration {
  /// The duration in whole milliseconds, or 0 if it is negative.
  package var milliseconds: UInt64 { UInt64(clamping: nanoseconds / 1_000_000) }
}
