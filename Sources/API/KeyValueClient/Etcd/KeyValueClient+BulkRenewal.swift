package import ClientProtocol
internal import JSONText

extension KeyValueClient {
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
