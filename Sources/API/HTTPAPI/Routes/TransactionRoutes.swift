internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// Routes for transactions, compaction and raising the revision.
enum TransactionRoutes {
  static let all = [
    Route(.post, "/v1/txn", "runs a transaction") { request, limits throws(ClientError) in
      var reader = TransactionJSONParser(request.body, limits)
      let transaction = try reader.read()
      request.hasEmptyPrefixOrStart = reader.hasEmptyPrefixOrStart
      return .write(.transaction(transaction), .transaction)
    },
    Route(
      .post, "/v1/compact",
      #"`{"revision":90}` compacts the MVCC history up to that revision"#
    ) { request, _ throws(ClientError) in
      guard let revision = try request.number("revision") else {
        throw .badRequest("the body must be {\"revision\":R}")
      }
      return .write(.compact(Revision(revision)), .compacted)
    },
    Route(
      .post, "/v1/revision",
      """
      `{"revision":5000000}` bumps the revision (at most 2^52) and discards all history; no effect \
      if the store is already past it
      """
    ) { request, _ throws(ClientError) in
      guard let revision = try request.number("revision") else {
        throw .badRequest("the body must be {\"revision\":R}")
      }
      return .write(.raiseRevision(Revision(revision)), .compacted)
    },
  ]
}

extension ReplyRenderer {
  fileprivate static let transaction = ReplyRenderer(.write) {
    reply, response throws(ClientError) in
    let result = try reply.result()
    guard case .transaction(let transaction) = result.outcome else { throw .unexpectedReply }
    response.json.beginObject()
    response.json.member("revision", result.revision.number)
    response.json.writeMembers(of: transaction)
    response.json.endObject()
  }

  fileprivate static let compacted = ReplyRenderer(.other) { reply, response throws(ClientError) in
    let revision = try reply.result().revision
    response.json.beginObject()
    response.json.member("revision", revision.number)
    response.json.endObject()
  }
}
