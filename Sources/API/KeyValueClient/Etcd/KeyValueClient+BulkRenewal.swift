package import ClientProtocol
internal import JSONText

extension KeyValueClient {
  /// Grants a lease with the ID that it has in another cluster. Uses the etcd-compatible route,
  /// because the native API cannot choose a lease's ID.
  /// - Returns: false if a lease with this ID exists, possibly from a retry of this request.
  package func copyLease(_ id: LeaseID, seconds: UInt64) async throws(ClientError) -> Bool {
    let body = #"{"ID":"\#(Int64(bitPattern: id.number))","TTL":"\#(seconds)"}"#
    var request = HTTPRequest(.post, "/v3/lease/grant", body: Array(body.utf8)[...])
    request.acceptsTimeoutParameter = false
    do throws(ClientError) {
      try await perform(request, .write(ifUnknown: .sendAgain)) { _ throws(ReplyDecodingError) in }
      return true
    } catch {
      guard error.code == .leaseExists else { throw error }
      return false
    }
  }

  /// Renews several leases with a single log entry.
  /// - Returns: the IDs of the leases that had already expired or been revoked.
  package func renewLeases(_ ids: [LeaseID]) async throws(ClientError) -> [LeaseID] {
    let request = HTTPRequest(post: "/v1/leases/renew") { json in
      json.name("leases")
      json.beginArray()
      for id in ids { json.value(id.number) }
      json.endArray()
    }
    return try await perform(request, .write(ifUnknown: .sendAgain)) {
      reply throws(ReplyDecodingError) in
      let times = try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        try JSONReplyParser.member("ttl_ms", &scanner) { scanner throws(JSONError) in
          var times: [UInt64] = []
          try scanner.beginArray()
          while try scanner.nextElement() { times.append(try scanner.readUInt64()) }
          return times
        }
      }
      guard times.count == ids.count else {
        throw .malformed("\(times.count) TTLs for \(ids.count) leases")
      }
      return zip(ids, times).filter { $0.1 == 0 }.map(\.0)
    }
  }
}
