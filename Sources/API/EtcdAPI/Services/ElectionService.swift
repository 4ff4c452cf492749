internal import BinaryCodec
internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import RaftTypes

/// Implements etcd's `v3lockpb.Lock` and `v3electionpb.Election` services.
enum ElectionService {
  static func lock(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    acquire(try CampaignRequest(message), value: nil, context, completion) { grant, writer in
      writer.write(2, grant.key)
    }
  }

  static func campaign(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let request = try CampaignRequest(message)
    acquire(request, value: request.value, context, completion) { grant, writer in
      LeaderKey(
        name: grant.name, key: grant.key, revision: Int64(bitPattern: grant.token.number),
        lease: Int64(bitPattern: grant.lease.number)
      ).write(2, to: &writer)
    }
  }

  private static func acquire(
    _ request: CampaignRequest, value: Bytes?, _ context: EtcdCallContext,
    _ completion: @escaping UnaryCall.ResponseHandler,
    render: @escaping (LockAcquisition.Grant, inout ProtobufWriter) -> Void
  ) {
    let lease: LockAcquisition.Lease =
      request.lease == 0
      ? .new(
        context.request.services.newLeaseID(), timeToLive: Limits.sessionSeconds * 1000,
        idempotencyKey: nil)
      : .existing(LeaseID(UInt64(bitPattern: request.lease)))
    let acquisition = LockAcquisition(request.queue, value: value, lease: lease)
    LockWaiter.acquire(acquisition, LockWaiter.Options(), in: context.request) { result in
      completion(
        result.mapError(GRPCStatus.init).map { grant in
          context.response(at: context.request.header.revision) { render(grant, &$0) }
        })
    }
  }

  static func observe(
    _ context: EtcdCallContext, _ message: Bytes, to output: any RPCResponseSink
  ) throws(GRPCStatus) {
    let observer = ElectionObserver(
      try CampaignRequest(message).queue, .init(waitsForLeader: true), in: context.request)
    let memory = ResponseMemory(context.server.group.events, context.account)
    context.request.onEnd(memory.release)
    func forward() {
      memory.release()
      observer.next { event in
        switch event {
        case .ended(let error): output.end(error.map(GRPCStatus.init) ?? .stopped)
        case .changes(let changes):
          // Like etcd, send nothing while the election has no leader.
          let leaders = changes.compactMap { change in change.leader.map { ($0, change.revision) } }
          guard !leaders.isEmpty else { return forward() }
          let bytes = leaders.reduce(0) { $0 + $1.0.value.count }
          memory.reserve(bytes > Limits.smallEventBytes ? bytes : 0, on: context.server.loop) {
            for (index, (leader, revision)) in leaders.enumerated() {
              let response = context.response(at: revision) { $0.write(2, leader) }
              output.send(response, onSent: index == leaders.count - 1 ? forward : nil)
            }
          }
        }
      }
    }
    forward()
  }

  static func unlock(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let key = try CampaignRequest(message).name
    guard !key.isEmpty else { throw .noKey }
    context.write(.delete(Delete(range: .key(key)))) { result in
      completion(result.map { _, header in headerOnlyResponse(header) })
    }
  }

  static func proclaim(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let request = try ProclaimOrResignRequest(message)
    guard let leader = request.leader else { throw noLeaderField }
    let lease = leader.lease == 0 ? nil : LeaseID(UInt64(bitPattern: leader.lease))
    let put = Put(key: leader.key, value: request.value, lease: lease)
    let transaction = Transaction(
      compare: [leader.isUnchanged], success: [.put(put)], failure: [])
    change(transaction, context, completion)
  }

  static func resign(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    guard let leader = try ProclaimOrResignRequest(message).leader else { throw noLeaderField }
    let delete = Delete(range: .key(leader.key))
    let transaction = Transaction(
      compare: [leader.isUnchanged], success: [.delete(delete)], failure: [])
    context.write(.transaction(transaction)) { result in
      completion(result.map { _, header in headerOnlyResponse(header) })
    }
  }

  static func leader(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let queue = try CampaignRequest(message).queue
    context.submit(.read(queue.headQuery, .linearizable)) { reply in
      let page: RangeResult
      let leader: KeyValue?
      do throws(ClientError) {
        page = try reply.body.page()
        leader = try queue.load(page).entries.first
      } catch {
        return completion(.failure(GRPCStatus(error)))
      }
      guard let first = leader else {
        return completion(.failure(GRPCStatus(.unknown, "election: no leader")))
      }
      var writer = ProtobufWriter()
      writer.write(context.header(of: reply, at: page.readRevision))
      writer.write(2, first)
      completion(.success(writer.bytes))
    }
  }

  private static func change(
    _ transaction: Transaction, _ context: EtcdCallContext,
    _ completion: @escaping UnaryCall.ResponseHandler
  ) {
    context.write(.transaction(transaction)) { result in
      switch result {
      case .failure(let status): completion(.failure(status))
      case .success((let result, let header)):
        guard case .transaction(let transactionResult) = result.outcome, transactionResult.succeeded
        else {
          return completion(.failure(GRPCStatus(.unknown, "election: not leader")))
        }
        completion(.success(headerOnlyResponse(header)))
      }
    }
  }

  private static func headerOnlyResponse(_ header: EtcdResponseHeader) -> [UInt8] {
    var writer = ProtobufWriter()
    writer.write(header)
    return writer.bytes
  }

  private static let noLeaderField = GRPCStatus(
    .invalidArgument, "\"leader\" field must be provided")
}

extension CampaignRequest {
  fileprivate var queue: LockQueue { LockQueue(name, scope: .prefix) }
}
