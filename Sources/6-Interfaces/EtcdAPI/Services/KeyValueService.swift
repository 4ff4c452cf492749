internal import BinaryCodec
internal import ClientProtocol

/// `etcdserverpb.KV`.
enum KeyValueService {
  static func range(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let job = RangeReader.Job(request: try RangeRequest(message))
    try RangeReader(job, context, byteLimit: Limits.responseBytes) { result in
      answer(
        result.map { range, header in
          var writer = FieldWriter(capacity: 64 + range.items.responseBytes)
          writer.write(header)
          writer.write(range)
          return writer.bytes
        })
    }.start()
  }

  static func put(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try PutRequest(message)
    guard !request.keepsValue, !request.keepsLease else {
      return try transaction(of: .put(request), context, answer).start()
    }
    context.write(.put(try request.put())) { result in
      answer(result.map { result, header in response(header, result.outcome) })
    }
  }

  static func deleteRange(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try DeleteRangeRequest(message)
    context.write(.delete(try request.delete())) { result in
      if case .failure(.previousTooLarge) = result {
        return transaction(of: .delete(request), context, answer).startWithoutPrevious()
      }
      answer(result.map { result, header in response(header, result.outcome) })
    }
  }

  /// A `PutResponse` or a `DeleteRangeResponse`.
  private static func response(_ header: Header, _ outcome: CommandResult.Outcome) -> [UInt8] {
    var writer = FieldWriter()
    writer.write(header)
    if case .put(let previous?) = outcome { writer.write(2, previous) }
    if case .deleted(let count, let previous) = outcome {
      writer.write(2, count)
      for item in previous { writer.write(3, item) }
    }
    return writer.bytes
  }

  /// Runs a put or a delete that needs more than one request to the store.
  private static func transaction(
    of step: TxnRequest.Step, _ context: CallContext, _ answer: @escaping UnaryCall.Answer
  ) -> TransactionCall {
    TransactionCall(TxnRequest(step), context) { result in
      answer(
        result.flatMap { outcome, _, header -> Result<[UInt8], Status> in
          switch outcome.steps.first {
          case .put(let previous)?: .success(response(header, .put(previous: previous)))
          case .deleted(let count, let previous)?:
            .success(response(header, .deleted(count: count, previous: previous)))
          case .range?, .transaction?, nil: .failure(.unexpectedResponse)
          }
        })
    }
  }

  static func transaction(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    try TransactionCall(try TxnRequest(message), context) { result in
      answer(
        result.map { outcome, revision, header in
          var writer = FieldWriter()
          writer.write(header)
          var rendering = TransactionRendering(revision, outcome)
          rendering.write(outcome, to: &writer)
          return writer.bytes
        })
    }.start()
  }

  static func compact(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try CompactionRequest(message)
    let done = { (header: Header) in
      var writer = FieldWriter()
      writer.write(header)
      answer(.success(writer.bytes))
    }
    guard request.revision > 0 else {
      // Once, on a store that was never compacted.
      guard request.revision == 0, context.node.oldestRevision <= Revision(1) else {
        throw .compacted
      }
      return done(context.header)
    }
    context.write(.compact(Revision(UInt64(request.revision)))) { result in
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
    guard key.count <= SizeLimits.keyBytes else { throw .tooLarge }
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
