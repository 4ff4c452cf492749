internal import ClientProtocol
internal import ClientServices
internal import JSONText
internal import RaftTypes

/// The route that maps between revisions and their write times.
enum RevisionTimeRoutes {
  static let all = [
    Route(
      .get, "/v1/moment",
      """
      maps a time (`time_ms`) to a revision, or a revision (`written`) to its time, to the second; \
      returns `revision` and `time_ms`
      """, [.time, .written, .consistency]
    ) { request, _ throws(ClientError) in
      let time = try request.parameters.number(.time)
      let written = try request.parameters.number(.written)
      let query: StateQuery
      switch (time, written) {
      case (let time?, nil): query = .revision(at: LogTime(milliseconds: time))
      case (nil, let written?): query = .writing(of: Revision(written))
      case (nil, nil), (_?, _?):
        throw .badRequest("specify exactly one of the parameters time_ms and written")
      }
      return .submit(.examine(query, try request.consistency()), .revisionTimestamp)
    }
  ]
}

extension ReplyRenderer {
  fileprivate static let revisionTimestamp = ReplyRenderer(.read) {
    reply, response throws(ClientError) in
    guard case .found(.moment(let found)) = reply else { throw .unexpectedReply }
    guard let found else {
      throw ClientError(
        .notFound,
        "the MVCC history does not reach back that far: it was compacted (see history.keep), "
          + "or the cluster was created later",
        outcome: .notApplied, retryable: false)
    }
    response.json.beginObject()
    response.json.member("revision", found.revision.number)
    response.json.member("time_ms", found.time.milliseconds)
    response.json.endObject()
  }
}
