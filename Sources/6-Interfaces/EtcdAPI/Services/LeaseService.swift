internal import BinaryCodec
internal import ClientProtocol

/// `etcdserverpb.Lease`.
enum LeaseService {
  static func grant(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try LeaseRequest(message)
    // In a grant the time stands first.
    let (seconds, id) = (request.first, request.second)
    guard seconds <= Limits.leaseSeconds else { throw .longLease }
    grant(questions, id, seconds: seconds) { result in
      answer(
        result.map { lease, header in
          var writer = FieldWriter()
          writer.write(header)
          writer.write(2, lease.id.number)
          writer.write(3, lease.timeToLive / 1000)
          return writer.bytes
        })
    }
  }

  /// - Parameter id: 0: a free one. Those are drawn here, as long as etcd's: 63 bits.
  static func grant(
    _ questions: Questions, _ id: Int64, seconds: Int64,
    _ then: @escaping (Result<(LeaseView, Header), Status>) -> Void
  ) {
    let wanted = id == 0 ? Int64.random(in: 1 << 56...Int64.max) : id
    let grant = LeaseOperation.grant(
      id: LeaseID(UInt64(bitPattern: wanted)), timeToLive: UInt64(max(1, seconds)) * 1000)
    questions.write(Command(.lease(grant))) { result in
      switch result {
      case .failure(.leaseExists) where id == 0: Self.grant(questions, 0, seconds: seconds, then)
      case .failure(let status): then(.failure(status))
      case .success((let result, let header)):
        guard case .lease(let lease) = result.outcome else {
          return then(.failure(.unexpectedResponse))
        }
        then(.success((lease, header)))
      }
    }
  }

  static func revoke(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let lease = try LeaseRequest(message).lease
    questions.write(Command(.lease(.revoke(lease)))) { result in
      answer(
        result.map { _, header in
          var writer = FieldWriter()
          writer.write(header)
          return writer.bytes
        })
    }
  }

  static func timeToLive(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    ask(questions, try LeaseRequest(message), [], answer)
  }

  /// Shows a lease, with its keys if they are wanted: these come page by page.
  private static func ask(
    _ questions: Questions, _ request: LeaseRequest, _ before: [Bytes],
    _ answer: @escaping UnaryCall.Answer
  ) {
    guard !questions.isCancelled else { return }
    let question = Examination.lease(request.lease, keysAfter: before.last ?? [])
    questions.ask(.examine(question, .linearizable)) { reply in
      var writer = FieldWriter()
      writer.write(questions.header(of: reply))
      writer.write(2, request.first)
      switch reply.body {
      case .found(.lease(let lease, let more)):
        let keys = request.second == 0 ? [] : before + lease.keys
        if more, !keys.isEmpty { return ask(questions, request, keys, answer) }
        writer.write(3, lease.left / 1000)
        writer.write(4, lease.timeToLive / 1000)
        for key in keys { writer.writeElement(5, key) }
      case let body:
        guard body.failure.code == .notFound else {
          return answer(.failure(body.failure))
        }
        writer.write(3, Int64(-1))
      }
      answer(.success(writer.bytes))
    }
  }

  static func leases(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    gather(questions, after: nil, []) { answer($0) }
  }

  private static func gather(
    _ questions: Questions, after last: LeaseID?, _ before: [LeaseID],
    _ answer: @escaping UnaryCall.Answer
  ) {
    guard !questions.isCancelled else { return }
    questions.ask(.examine(.leases(after: last), .linearizable)) { reply in
      guard case .found(.leases(let page, let more)) = reply.body else {
        return answer(.failure(reply.body.failure))
      }
      let leases = before + page.map(\.id)
      if more { return gather(questions, after: leases.last, leases, answer) }
      var writer = FieldWriter()
      writer.write(questions.header(of: reply))
      for lease in leases { writer.write(2) { $0.write(1, lease.number) } }
      answer(.success(writer.bytes))
    }
  }
}

/// The requests about leases: two numbers at most.
struct LeaseRequest: RequestMessage {
  var first: Int64 = 0
  var second: Int64 = 0

  var lease: LeaseID { LeaseID(UInt64(bitPattern: first)) }

  mutating func take(_ field: FieldReader.Field) throws(Status) {
    switch field.number {
    case 1: first = try field.int64()
    case 2: second = try field.int64()
    case _: break
    }
  }
}
