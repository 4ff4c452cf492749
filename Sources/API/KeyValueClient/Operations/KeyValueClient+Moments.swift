public import ClientProtocol
internal import JSONText
public import RaftTypes

extension KeyValueClient {
  /// The revision that the store had at that time, to the second; read the past with it. Fails with
  /// `notFound` when history does not reach back so far.
  public func moment(at time: LogTime) async throws(ClientError) -> Moment {
    try await moment("time_ms=\(time.milliseconds)")
  }

  /// When a revision was written, to the second. Fails with `notFound` when nobody knows any more.
  public func moment(of revision: Revision) async throws(ClientError) -> Moment {
    try await moment("written=\(revision.number)")
  }

  private func moment(_ question: String) async throws(ClientError) -> Moment {
    let request = HTTPRequest(.get, "/v1/moment?\(question)")
    return try await perform(request, .read) { reply throws(ReplyFault) in
      try ReplyReader.document(reply.body) { scanner throws(JSONFault) in
        var (revision, time): (UInt64?, UInt64?) = (nil, nil)
        try ReplyReader.members(&scanner) { name, scanner throws(JSONFault) in
          switch name {
          case "revision": revision = try scanner.readUInt64()
          case "time_ms": time = try scanner.readUInt64()
          default: return false
          }
          return true
        }
        return Moment(
          revision: Revision(try ReplyReader.required(revision, "revision")),
          time: LogTime(milliseconds: try ReplyReader.required(time, "time_ms")))
      }
    }
  }

  /// What the answering node says at a path, as it came.
  package func document(_ path: String) async throws(ClientError) -> [UInt8] {
    var request = HTTPRequest(.get, path)
    request.takesTimeout = false
    return try await perform(request, .read) { reply throws(ReplyFault) in reply.body }
  }
}
