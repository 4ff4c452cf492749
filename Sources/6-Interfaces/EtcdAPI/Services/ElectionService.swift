internal import BinaryCodec
internal import ClientProtocol

/// What `v3lockpb.Lock` and `v3electionpb.Election` do beside waiting for one's turn.
enum ElectionService {
  static func unlock(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let key = try PlaceRequest(message).name
    guard !key.isEmpty else { throw .noKey }
    questions.write(Command(.delete(Delete(range: .key(key))))) { result in
      answer(result.map { _, header in alone(header) })
    }
  }

  static func proclaim(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try LeaderRequest(message)
    guard let leader = request.leader else { throw noLeaderField }
    let lease = leader.lease == 0 ? nil : LeaseID(UInt64(bitPattern: leader.lease))
    let put = Put(key: leader.key, value: request.value, lease: lease)
    let transaction = Transaction(
      compare: [leader.isUnchanged], success: [.put(put)], failure: [])
    change(transaction, questions, answer)
  }

  static func resign(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    guard let leader = try LeaderRequest(message).leader else { throw noLeaderField }
    let delete = Delete(range: .key(leader.key))
    let transaction = Transaction(
      compare: [leader.isUnchanged], success: [.delete(delete)], failure: [])
    questions.write(Command(.transaction(transaction))) { result in
      answer(result.map { _, header in alone(header) })
    }
  }

  static func leader(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let places = KeyRange.prefix(try PlaceRequest(message).name + "/".utf8)
    questions.ask(.read(RangeQuery(range: places), .linearizable)) { reply in
      guard case .range(let page) = reply.body else { return answer(.failure(reply.body.failure)) }
      guard !page.more else { return answer(.failure(.queueTooLong)) }
      guard let first = page.items.oldest else {
        return answer(.failure(Status(.unknown, "election: no leader")))
      }
      var writer = FieldWriter()
      writer.write(questions.header(of: reply, at: page.readRevision))
      writer.write(2, first)
      answer(.success(writer.bytes))
    }
  }

  private static func change(
    _ transaction: Transaction, _ questions: Questions, _ answer: @escaping UnaryCall.Answer
  ) {
    questions.write(Command(.transaction(transaction))) { result in
      switch result {
      case .failure(let status): answer(.failure(status))
      case .success((let result, let header)):
        guard case .transaction(let done) = result.outcome, done.succeeded else {
          return answer(.failure(Status(.unknown, "election: not leader")))
        }
        answer(.success(alone(header)))
      }
    }
  }

  private static func alone(_ header: Header) -> [UInt8] {
    var writer = FieldWriter()
    writer.write(header)
    return writer.bytes
  }

  private static let noLeaderField = Status(.unknown, "\"leader\" field must be provided")
}

extension [KeyValue] {
  /// Whoever leads: the first that came.
  var oldest: KeyValue? { self.min { $0.createRevision < $1.createRevision } }
}
