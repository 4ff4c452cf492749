internal import BinaryCodec
internal import ClientProtocol

/// Implements etcd's `etcdserverpb.KV` service.
enum KeyValueService {
  /// Handles `Range`. A short result arrives with the replica's reply. A longer one is then read
  /// from a store view, so that its values are not copied before the client can receive them.
  static func range(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let request = try RangeRequest(message)
    var query = try request.query()
    (query.declinesExpensiveRead, query.maxBytes) = (true, UInt32(Limits.smallResponseBytes))
    context.submit(.read(query, request.consistency)) { [keys = query.range] reply in
      guard case .range(let page) = reply.body else {
        return completion(.failure(reply.body.status))
      }
      guard let range = request.result(from: page) else {
        return longRange(request, keys: keys, context, completion)
      }
      var writer = ProtobufWriter(capacity: Limits.responseHeaderBytes + range.estimatedMessageSize)
      writer.write(context.header(of: reply, at: request.revision > 0 ? nil : page.readRevision))
      writer.write(range)
      completion(.success(writer.bytes))
    }
  }

  private static func longRange(
    _ request: RangeRequest, keys: KeyRange, _ context: EtcdCallContext,
    _ completion: @escaping UnaryCall.ResponseHandler
  ) {
    context.readFromView(request, keys: keys) { result in
      switch result {
      case .failure(let status): completion(.failure(status))
      case .success((let range, let header)):
        var writer = ProtobufWriter()
        writer.write(header)
        writer.write(range)
        context.respond(writer)
      }
    }
  }

  /// Streams a range in several messages. Only the last has the header, `more` and `count`.
  static func rangeStream(_ context: EtcdCallContext, _ message: Bytes) throws(GRPCStatus) {
    func send(_ range: RangeReadResult, from start: Int, _ header: EtcdResponseHeader) {
      var part = range.part(from: start, limit: Limits.rangeStreamBytes)
      let next = part.keys.endIndex
      let isLast = next == range.keys.endIndex
      if isLast { (part.more, part.count) = (range.more, range.count) }
      var writer = ProtobufWriter()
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
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let request = try PutRequest(message)
    guard !request.ignoreValue, !request.ignoreLease else {
      return try transaction(of: .put(request), context, completion).start()
    }
    context.write(.put(try request.put())) { result in
      completion(result.map { result, header in response(header, result.outcome) })
    }
  }

  static func deleteRange(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let request = try DeleteRangeRequest(message)
    context.write(.delete(try request.delete())) { result in
      if case .failure(.previousTooLarge) = result {
        return transaction(of: .delete(request), context, completion).startWithoutPrevious()
      }
      completion(result.map { result, header in response(header, result.outcome) })
    }
  }

  /// Encodes a `PutResponse` or a `DeleteRangeResponse`.
  private static func response(_ header: EtcdResponseHeader, _ outcome: CommandResult.Outcome)
    -> [UInt8]
  {
    var writer = ProtobufWriter()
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
    of step: TxnRequest.Step, _ context: EtcdCallContext,
    _ completion: @escaping UnaryCall.ResponseHandler
  ) -> TransactionCall {
    TransactionCall(TxnRequest(step), context) { result in
      guard case .success(let txn) = result else { return completion(result.map { _ in [] }) }
      switch txn.result.steps.first {
      case .put(let previous)?: context.respond(response(txn, .put(previous: previous)))
      case .deleted(let count, let previous)?:
        context.respond(response(txn, .deleted(count: count, previous: previous)))
      case .range?, .transaction?, nil: completion(.failure(.unexpectedResponse))
      }
    }
  }

  private static func response(
    _ txn: TxnResponse, _ outcome: CommandResult.Outcome
  ) -> ProtobufWriter {
    var writer = ProtobufWriter(encoded: response(txn.header, outcome))
    guard let previous = txn.selections[0] else { return writer }
    if case .put = outcome { writer.splice(2, previous) } else { writer.splice(3, previous) }
    return writer
  }

  static func transaction(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    try TransactionCall(try TxnRequest(message), context) { result in
      switch result {
      case .failure(let status): completion(.failure(status))
      case .success(let response): context.respond(response.message)
      }
    }.start()
  }

  static func compact(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let request = try CompactionRequest(message)
    let respond = { (header: EtcdResponseHeader) in
      var writer = ProtobufWriter()
      writer.write(header)
      completion(.success(writer.bytes))
    }
    guard request.revision > 0 else {
      // Compacting at revision 0 succeeds only on a store that was never compacted.
      guard request.revision == 0 else { throw .compacted }
      return context.fetch(context.node.fetchSummary) { summary in
        guard summary.oldestRevision <= Revision(1) else { return completion(.failure(.compacted)) }
        respond(context.header)
      }
    }
    context.write(.compact(Revision(UInt64(request.revision)))) { result in
      switch result {
      case .success((_, let header)): respond(header)
      case .failure(let status): completion(.failure(status))
      }
    }
  }
}

extension PutRequest {
  func validate() throws(GRPCStatus) {
    guard !key.isEmpty else { throw .noKey }
    guard key.count <= SizeLimits.keyBytes else { throw .tooLarge }
    guard !ignoreValue || value.isEmpty else { throw .valueProvided }
    guard !ignoreLease || lease == 0 else { throw .leaseProvided }
  }

  func put() throws(GRPCStatus) -> Put {
    try validate()
    return Put(
      key: key, value: value, lease: lease == 0 ? nil : LeaseID(UInt64(bitPattern: lease)),
      wantsPrevious: wantsPrevious)
  }
}

extension DeleteRangeRequest {
  func delete() throws(GRPCStatus) -> Delete {
    Delete(range: try span.range(), wantsPrevious: wantsPrevious)
  }
}
