internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import KeyValueStore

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
    var pages: [[UInt8]] = []
    func respond(_ result: Result<LeaseView, ClientError>) {
      if case .failure(let error) = result, error.code != .leaseNotFound {
        return answer(.failure(Status(error)))
      }
      guard case .success(let lease) = result else {
        return answer(
          .success(
            context.response {
              $0.write(2, request.first)
              $0.write(3, Int64(-1))
            }))
      }
      var writer = FieldWriter()
      writer.write(context.header)
      writer.write(2, request.first)
      // Some time has passed since the last renewal, and etcd rounds down.
      writer.write(3, min(lease.left, lease.timeToLive - 1) / 1000)
      writer.write(4, lease.timeToLive / 1000)
      for page in pages { writer.splice(page) }
      context.respond(writer)
    }
    func readKeys(after last: Bytes) {
      context.submit(.examine(.lease(request.lease, keysAfter: last), .linearizable)) { reply in
        guard case .found(.lease(let lease, let more)) = reply.body else {
          return respond(.failure(reply.body.failure))
        }
        var page = FieldWriter()
        for key in lease.keys { page.writeElement(5, key) }
        pages.append(page.bytes)
        if more, let last = lease.keys.last {
          readKeys(after: last)
        } else {
          respond(.success(lease))
        }
      }
    }
    guard request.second == 0 else { return readKeys(after: []) }
    context.request.readTimeToLive(of: request.lease, .linearizable, respond)
  }

  /// As in etcd, the lease that expires first comes first.
  static func leases(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    // An empty page, for the permission and the consistency.
    context.submit(.examine(.leases(after: LeaseID(.max)), .linearizable)) { reply in
      guard case .found = reply.body else { return answer(.failure(reply.body.status)) }
      context.reserve(0, toRead: .ranges([.all])) { opened in
        guard case .success(let view) = opened else { return answer(opened.map { _ in [] }) }
        let header = context.header
        context.offload {
          var writer = FieldWriter()
          writer.write(header)
          for lease in view.leasesByExpiry { writer.write(2) { $0.write(1, lease.number) } }
          return writer
        } completion: {
          context.respond($0)
        }
      }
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
