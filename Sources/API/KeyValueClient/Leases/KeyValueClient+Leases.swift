internal import BinaryCodec
public import ClientProtocol
internal import JSONText

// A lease is a promise with an end: the keys that were put with it go when nobody renews it.
extension KeyValueClient {
  /// Grants a lease. `holdLease` also renews it.
  ///
  /// - Parameter timeToLive: a second at least; how long it lives after each renewal.
  public func grantLease(_ timeToLive: Duration) async throws(ClientError) -> LeaseView {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("ttl", timeToLive.milliseconds)
    writer.endObject()
    let request = HTTPRequest(.post, "/v1/leases", body: writer.bytes[...])
    // One that nobody knows of ends by itself.
    return try await lease(request, ifUnknown: .sendAgain)
  }

  /// Its whole time begins anew. Throws `leaseNotFound` when it has ended, and `lockLost` when that
  /// lock is not held any more.
  @discardableResult
  public func renewLease(
    _ id: LeaseID, holding lock: LockGuard? = nil
  ) async throws(ClientError) -> LeaseView {
    let request = HTTPRequest(.post, "/v1/leases/\(id.number)/renew").holding(lock)
    return try await lease(request, ifUnknown: .sendAgain)
  }

  /// Ends it now, and deletes its keys. Throws `leaseNotFound` when it had ended before.
  public func revokeLease(_ id: LeaseID) async throws(ClientError) {
    _ = try await lease(
      HTTPRequest(.delete, "/v1/leases/\(id.number)"), ifUnknown: .sendAgain)
  }

  /// How long it still lives, and its keys; nil when it has ended.
  public func lease(_ id: LeaseID) async throws(ClientError) -> LeaseView? {
    var keys: [Bytes] = []
    do throws(ClientError) {
      while true {
        var target = RequestTarget("/v1/leases/\(id.number)")
        if let last = keys.last { target.add("after", bytes: last) }
        let (lease, more) = try await perform(HTTPRequest(.get, target.text), .read) {
          reply throws(ReplyFault) in
          try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
            try ReplyReader.leaseWithKeys(&scanner)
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
  /// Needs no permission on the lease's keys, except on servers that predate `ttl_only`.
  public func leaseTimeToLive(_ id: LeaseID) async throws(ClientError) -> LeaseView? {
    let path = "/v1/leases/\(id.number)"
    var lease: LeaseView
    do throws(ClientError) {
      do throws(ClientError) {
        lease = try await read(HTTPRequest(.get, path + "?ttl_only"), ReplyReader.lease).0
      } catch {
        // Older servers reject the parameter.
        guard error.code == .badRequest else { throw error }
        lease = try await read(HTTPRequest(.get, path), ReplyReader.lease).0
      }
    } catch {
      guard error.code == .leaseNotFound else { throw error }
      return nil
    }
    return LeaseView(id: id, timeToLive: lease.timeToLive, left: lease.left, keys: [])
  }

  /// All leases, without their keys.
  public func leases() async throws(ClientError) -> [LeaseView] {
    var all: [LeaseView] = []
    while true {
      var target = RequestTarget("/v1/leases")
      if let last = all.last { target.add("after", last.id.number) }
      let page = try await perform(HTTPRequest(.get, target.text), .read) {
        reply throws(ReplyFault) in
        try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
          try ReplyReader.leases(&scanner)
        }
      }
      all += page.leases
      guard page.more, !page.leases.isEmpty else { return all }
    }
  }

  private func lease(
    _ request: HTTPRequest, ifUnknown: UnknownOutcome
  ) async throws(ClientError) -> LeaseView {
    try await perform(request, .write(ifUnknown: ifUnknown)) { reply throws(ReplyFault) in
      try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
        try ReplyReader.lease(&scanner)
      }
    }
  }
}

extension LeaseView {
  /// How long it lives after each renewal.
  public var duration: Duration { .milliseconds(Int64(clamping: timeToLive)) }
}

extension Duration {
  /// Whole milliseconds, 0 for what is negative.
  var milliseconds: UInt64 { UInt64(clamping: nanoseconds / 1_000_000) }
}
