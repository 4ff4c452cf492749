internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import KeyValueStore

/// Implements etcd's `etcdserverpb.Lease` service.
enum LeaseService {
  static func grant(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let request = try IntegerPairRequest(message)
    // In `LeaseGrantRequest`, the TTL is field 1 and the ID is field 2.
    let (seconds, id) = (request.field1, request.field2)
    guard seconds <= Limits.leaseSeconds else { throw .leaseTTLTooLarge }
    let grant = LeaseOperation.grant(
      id: id == 0 ? nil : LeaseID(UInt64(bitPattern: id)),
      timeToLive: UInt64(max(1, seconds)) * 1000)
    context.write(.lease(grant)) { result in
      completion(
        result.flatMap { result, header in
          guard case .lease(let lease) = result.outcome else {
            return .failure(.unexpectedResponse)
          }
          var writer = ProtobufWriter()
          writer.write(header)
          writer.write(2, lease.id.number)
          writer.write(3, lease.timeToLive / 1000)
          return .success(writer.bytes)
        })
    }
  }

  static func revoke(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let lease = try IntegerPairRequest(message).lease
    context.write(.lease(.revoke(lease))) { result in
      completion(
        result.map { _, header in
          var writer = ProtobufWriter()
          writer.write(header)
          return writer.bytes
        })
    }
  }

  static func timeToLive(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let request = try IntegerPairRequest(message)
    var pages: [[UInt8]] = []
    func respond(_ result: Result<LeaseView, ClientError>) {
      if case .failure(let error) = result, error.code != .leaseNotFound {
        return completion(.failure(GRPCStatus(error)))
      }
      guard case .success(let lease) = result else {
        return completion(
          .success(
            context.response {
              $0.write(2, request.field1)
              $0.write(3, Int64(-1))
            }))
      }
      var writer = ProtobufWriter()
      writer.write(context.header)
      writer.write(2, request.field1)
      // Report a remaining TTL that is strictly less than the granted TTL, to match etcd. There,
      // some time has always passed since the last renewal, and the result is rounded down to whole
      // seconds.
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
        var page = ProtobufWriter()
        for key in lease.keys { page.writeElement(5, key) }
        pages.append(page.bytes)
        if more, let last = lease.keys.last {
          readKeys(after: last)
        } else {
          respond(.success(lease))
        }
      }
    }
    guard request.field2 == 0 else { return readKeys(after: []) }
    context.request.readTimeToLive(of: request.lease, .linearizable, respond)
  }

  /// Lists all leases in order of expiry, as etcd does.
  static func leases(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    // First submit a linearizable query that matches no leases. It checks the caller's permission
    // and brings this node up to date, so that the leases can then be listed from local state.
    context.submit(.examine(.leases(after: LeaseID(.max)), .linearizable)) { reply in
      guard case .found = reply.body else { return completion(.failure(reply.body.status)) }
      context.reserve(0, toRead: .ranges([.all])) { opened in
        guard case .success(let view) = opened else { return completion(opened.map { _ in [] }) }
        let header = context.header
        context.offload {
          var writer = ProtobufWriter()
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

/// Decodes a request that has at most two integer fields, as all lease requests do.
struct IntegerPairRequest: RequestMessage {
  var field1: Int64 = 0
  var field2: Int64 = 0

  var lease: LeaseID { LeaseID(UInt64(bitPattern: field1)) }

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.number {
    case 1: field1 = try field.int64()
    case 2: field2 = try field.int64()
    case _: break
    }
  }
}
