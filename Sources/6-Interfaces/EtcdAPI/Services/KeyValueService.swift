internal import BinaryCodec
internal import ClientProtocol

/// `etcdserverpb.KV`.
enum KeyValueService {
  static func range(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    try RangeReading(try RangeRequest(message), questions, answer).begin()
  }

  static func put(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try PutRequest(message)
    guard !request.keepsValue, !request.keepsLease else {
      return try KeepingPut(request, questions, answer).begin()
    }
    questions.write(Command(.put(try request.put()))) { result in
      answer(result.map { result, header in Self.answer(header, result) })
    }
  }

  static func answer(_ header: Header, _ result: CommandResult) -> [UInt8] {
    var writer = FieldWriter()
    writer.write(header)
    if case .put(let previous?) = result.outcome { writer.write(2, previous) }
    return writer.bytes
  }

  static func deleteRange(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try DeleteRangeRequest(message)
    questions.write(Command(.delete(try request.delete()))) { result in
      answer(
        result.map { result, header in
          var writer = FieldWriter()
          writer.write(header)
          if case .deleted(let count, let previous) = result.outcome {
            writer.write(2, count)
            for item in previous { writer.write(3, item) }
          }
          return writer.bytes
        })
    }
  }

  static func transaction(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try TxnRequest(message)
    let transaction = try request.transaction(steps: Limits.transactionSteps)
    let kept = request.keptKeys
    guard kept.isEmpty else {
      return KeepingTransaction(request, kept, questions, answer).begin()
    }
    questions.write(Command(.transaction(transaction))) { result in
      answer(
        result.map { result, header in
          guard case .transaction(let outcome) = result.outcome else { return [] }
          return Self.answer(header, result.revision, outcome, of: request)
        })
    }
  }

  static func answer(
    _ header: Header, _ revision: Revision, _ outcome: TransactionResult, of request: TxnRequest
  ) -> [UInt8] {
    var writer = FieldWriter()
    writer.write(header)
    var rendering = TransactionRendering(revision, outcome)
    rendering.write(outcome, of: request, to: &writer)
    return writer.bytes
  }

  static func compact(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try CompactionRequest(message)
    let done = { (header: Header) in
      var writer = FieldWriter()
      writer.write(header)
      answer(.success(writer.bytes))
    }
    guard request.revision > 0 else {
      // Once, on a store that was never compacted.
      guard request.revision == 0, questions.port.oldestRevision <= Revision(1) else {
        throw .compacted
      }
      return done(questions.header)
    }
    questions.write(Command(.compact(Revision(UInt64(request.revision))))) { result in
      switch result {
      case .success((_, let header)): done(header)
      case .failure(let status): answer(.failure(status))
      }
    }
  }
}

extension PutRequest {
  func check() throws(Status) {
    guard !key.isEmpty else { throw .noKey }
    guard key.count <= Limits.keyBytes else { throw .tooLarge }
    guard !keepsValue || value.isEmpty else { throw .valueGiven }
    guard !keepsLease || lease == 0 else { throw .leaseGiven }
  }

  func put() throws(Status) -> Put {
    try check()
    return Put(
      key: key, value: value, lease: lease == 0 ? nil : LeaseID(UInt64(bitPattern: lease)),
      wantsPrevious: wantsPrevious)
  }
}

extension DeleteRangeRequest {
  func delete() throws(Status) -> Delete {
    Delete(range: try span.range(), wantsPrevious: wantsPrevious)
  }
}
