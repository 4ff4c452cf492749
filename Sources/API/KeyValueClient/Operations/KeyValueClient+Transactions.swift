package import BinaryCodec
public import ClientProtocol
internal import JSONText
internal import RaftTypes

extension KeyValueClient {
  /// Evaluates the comparisons, then runs the operations of the success or the failure branch,
  /// atomically at one revision.
  ///
  /// Each range read returns only one page, and all range reads together return at most 4 MiB. A
  /// result may therefore be incomplete, so check `more`, even when reading a single key.
  ///
  /// - Parameter lock: a lock that must still be held; otherwise `lockLost` is thrown.
  @discardableResult
  public func transact(
    _ transaction: Transaction, holding lock: LockGuard? = nil,
    ifUnknown: UnknownOutcomePolicy = .fail
  ) async throws(ClientError) -> TransactionResponse {
    let request = HTTPRequest(
      .post, "/v1/txn", body: TransactionJSONEncoder.document(transaction)[...]
    ).holding(lock)
    return try await perform(request, .deduplicatedWrite(ifUnknown: ifUnknown)) {
      reply throws(ReplyDecodingError) in
      try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        try JSONReplyParser.transaction(&scanner)
      }
    }
  }

  /// Runs a transaction given as the JSON body of `POST /v1/txn`, and returns the raw response.
  package func transact(
    document: Bytes
  ) async throws(ClientError) -> (succeeded: Bool, document: [UInt8]) {
    let request = HTTPRequest(.post, "/v1/txn", body: document)
    return try await perform(request, .deduplicatedWrite(ifUnknown: .fail)) {
      reply throws(ReplyDecodingError) in
      let response = try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        try JSONReplyParser.transaction(&scanner)
      }
      return (response.result.succeeded, reply.body)
    }
  }

  /// Discards the history before `revision`.
  public func compact(before revision: Revision) async throws(ClientError) {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("revision", revision.number)
    writer.endObject()
    let request = HTTPRequest(.post, "/v1/compact", body: writer.bytes[...])
    // Resending is safe, because compaction to a given revision is idempotent.
    try await perform(request, .write(ifUnknown: .sendAgain)) { _ throws(ReplyDecodingError) in }
  }

  /// Raises the store's revision so that new writes come after `revision`. Earlier history is
  /// discarded.
  package func raiseRevision(to revision: Revision) async throws(ClientError) {
    let body = Array(#"{"revision":\#(revision.number)}"#.utf8)
    let request = HTTPRequest(.post, "/v1/revision", body: body[...])
    try await perform(request, .write(ifUnknown: .sendAgain)) { _ throws(ReplyDecodingError) in }
  }
}
