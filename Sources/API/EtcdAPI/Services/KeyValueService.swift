internal import BinaryCodec
internal import ClientProtocol

/// `etcdserverpb.KV`.
enum KeyValueService {
  static func range(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    try context.read(try RangeRequest(message)) { result in
      switch result {
      case .failure(let status): answer(.failure(status))
      case .success((let range, let header)):
        var writer = FieldWriter()
        writer.write(header)
        writer.write(range)
        context.respond(writer)
      }
    }
  }

  /// The same in several messages, of which only the last has the header, `more` and `count`.
  static func rangeStream(_ context: CallContext, _ message: Bytes) throws(Status) {
    func send(_ range: KeySelection, from start: Int, _ header: Header) {
      var part = range.part(from: start, limit: Limits.rangeStreamBytes)
      let next = part.keys.endIndex
      let isLast = next == range.keys.endIndex
      if isLast { (part.more, part.count) = (range.more, range.count) }
      var writer = FieldWriter()
      writer.write(1) {
        if isLast { $0.write(header) }
        $0.write(part)
      }
      guard !isLast else { return context.respond(writer) }
      context.reserve(0) { context.output.send(writer) { send(range, from: next, header) } }
    }
    try context.read(try RangeRequest(message)) { result in
      switch result {
      case .failure(let status): context.output.end(status)
      case .success((let range, let header)): send(range, from: range.keys.startIndex, header)
      }
    }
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
      guard case .success(let done) = result else { return answer(result.map { _ in [] }) }
      switch done.result.steps.first {
      case .put(let previous)?: context.respond(response(done, .put(previous: previous)))
      case .deleted(let count, let previous)?:
        context.respond(response(done, .deleted(count: count, previous: previous)))
      case .range?, .transaction?, nil: answer(.failure(.unexpectedResponse))
      }
    }
  }

  private static func response(
    _ done: TransactionResponse, _ outcome: CommandResult.Outcome
  ) -> FieldWriter {
    var writer = FieldWriter(encoded: response(done.header, outcome))
    guard let previous = done.selections[0] else { return writer }
    if case .put = outcome { writer.splice(2, previous) } else { writer.splice(3, previous) }
    return writer
  }

  static func transaction(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    try TransactionCall(try TxnRequest(message), context) { result in
      switch result {
      case .failure(let status): answer(.failure(status))
      case .success(let response): context.respond(response.message)
      }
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
