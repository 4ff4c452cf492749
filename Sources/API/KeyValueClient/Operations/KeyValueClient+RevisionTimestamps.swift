internal import AdminJSON
public import ClientProtocol
internal import JSONText
public import RaftTypes

extension KeyValueClient {
  /// Returns the store's revision at `time`, to the second, for historical reads. Throws `notFound`
  /// if the retained history starts later.
  public func moment(at time: LogTime) async throws(ClientError) -> RevisionTimestamp {
    try await moment("time_ms=\(time.milliseconds)")
  }

  /// Returns when a revision was written, to the second. Throws `notFound` if its timestamp is no
  /// longer retained.
  public func moment(of revision: Revision) async throws(ClientError) -> RevisionTimestamp {
    try await moment("written=\(revision.number)")
  }

  private func moment(_ query: String) async throws(ClientError) -> RevisionTimestamp {
    let request = HTTPRequest(.get, "/v1/moment?\(query)")
    return try await perform(request, .read) { reply throws(ReplyDecodingError) in
      try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        var (revision, time): (UInt64?, UInt64?) = (nil, nil)
        try JSONReplyParser.members(&scanner) { name, scanner throws(JSONError) in
          switch name {
          case "revision": revision = try scanner.readUInt64()
          case "time_ms": time = try scanner.readUInt64()
          default: return false
          }
          return true
        }
        return RevisionTimestamp(
          revision: Revision(try JSONReplyParser.required(revision, "revision")),
          time: LogTime(milliseconds: try JSONReplyParser.required(time, "time_ms")))
      }
    }
  }

  /// Returns the raw response body of a GET request for `path`.
  package func document(_ path: String) async throws(ClientError) -> [UInt8] {
    var request = HTTPRequest(.get, path)
    request.acceptsTimeoutParameter = false
    return try await perform(request, .read) { reply throws(ReplyDecodingError) in reply.body }
  }

  /// Runs the node's tests for `kvctl doctor`.
  package func hostChecks() async throws(ClientError) -> [HostCheck] {
    var request = HTTPRequest(.get, "/v1/status/checks")
    request.acceptsTimeoutParameter = false
    return try await read(request) { scanner throws(JSONError) in
      try JSONReplyParser.member("checks", &scanner, [HostCheck].readJSON)
    }.0
  }
}
