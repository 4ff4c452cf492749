internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

/// `etcdserverpb.Lease`.
enum LeaseService {
  static func grant(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try LeaseRequest(message)
    // In a grant the time stands first.
    let (seconds, id) = (request.first, request.second)
    guard seconds <= Limits.leaseSeconds else { throw .longLease }
    let grant = LeaseOperation.grant(
      id: id == 0 ? nil : LeaseID(UInt64(bitPattern: id)),
      timeToLive: UInt64(max(1, seconds)) * 1000)
    context.write(.lease(grant)) { result in
      answer(
        result.flatMap { result, header in
          guard case .lease(let lease) = result.outcome else {
            return .failure(.unexpectedResponse)
          }
          var writer = FieldWriter()
          writer.write(header)
          writer.write(2, lease.id.number)
          writer.write(3, lease.timeToLive / 1000)
          return .success(writer.bytes)
        })
    }
  }

  static func revoke(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let lease = try LeaseRequest(message).lease
    context.write(.lease(.revoke(lease))) { result in
      answer(
        result.map { _, header in
          var writer = FieldWriter()
          writer.write(header)
          return writer.bytes
        })
    }
  }

  static func timeToLive(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try LeaseRequest(message)
    let respond: Completion<LeaseView> = { result in
      if case .failure(let error) = result, error.code != .leaseNotFound {
        return answer(.failure(Status(error)))
      }
      let response = context.response { writer in
        writer.write(2, request.first)
        guard case .success(let lease) = result else { return writer.write(3, Int64(-1)) }
        writer.write(3, lease.left / 1000)
        writer.write(4, lease.timeToLive / 1000)
        for key in lease.keys { writer.writeElement(5, key) }
      }
      answer(.success(response))
    }
    guard request.second == 0 else { return readKeys(of: request.lease, context, [], respond) }
    context.request.readTimeToLive(of: request.lease, .linearizable, respond)
  }

  private static func readKeys(
    of id: LeaseID, _ context: CallContext, _ before: [Bytes],
    _ completion: @escaping Completion<LeaseView>
  ) {
    context.submit(.examine(.lease(id, keysAfter: before.last ?? []), .linearizable)) { reply in
      guard case .found(.lease(let lease, let more)) = reply.body else {
        return completion(.failure(reply.body.failure))
      }
      let keys = before + lease.keys
      if more { return readKeys(of: id, context, keys, completion) }
      completion(
        .success(LeaseView(id: id, timeToLive: lease.timeToLive, left: lease.left, keys: keys)))
    }
  }

  static func leases(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    gather(context, after: nil, []) { answer($0) }
  }

  private static func gather(
    _ context: CallContext, after last: LeaseID?, _ before: [LeaseID],
    _ answer: @escaping UnaryCall.Answer
  ) {
    context.submit(.examine(.leases(after: last), .linearizable)) { reply in
      guard case .found(.leases(let page, let more)) = reply.body else {
        return answer(.failure(reply.body.status))
      }
      let leases = before + page.map(\.id)
      if more { return gather(context, after: leases.last, leases, answer) }
      var writer = FieldWriter()
      writer.write(context.header(of: reply))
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
