internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import KeyValueStore
internal import RaftTypes

/// Implements etcd's `etcdserverpb.Maintenance` service.
enum MaintenanceService {
  /// Reports this node's own status. Works without a leader.
  static func status(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    context.fetch(context.node.fetchStatus) { completion(.success(statusResponse($0, context))) }
  }

  private static func statusResponse(_ node: EtcdNodeStatus, _ context: EtcdCallContext) -> [UInt8]
  {
    let (status, memory) = node
    // Report memory use as the database size, because memory is the resource with a quota. It must
    // be nonzero, because some clients divide by it.
    let bytes = max(1, memory.used)
    var writer = ProtobufWriter(capacity: 128)
    var header = context.header
    (header.revision, header.term) = (status.revision, status.term)
    writer.write(header)
    writer.write(2, Limits.version)
    writer.write(3, bytes)
    writer.write(4, context.node.leader?.number ?? 0)
    writer.write(5, status.commitIndex.number)
    writer.write(6, status.term.number)
    writer.write(7, status.appliedIndex.number)
    for error in errors(of: status, leader: context.node.leader) { writer.write(8, error) }
    writer.write(9, bytes)
    writer.write(10, status.memberStatus == .learner || status.memberStatus == .joining)
    writer.write(11, Limits.clusterVersion)
    writer.write(12, memory.limit)
    // Field 13 is `downgradeInfo`. It is always empty, because etcd's downgrade API is not
    // supported.
    writer.write(13) { _ in }
    return writer.bytes
  }

  private static func errors(of status: NodeStatus, leader: NodeID?) -> [String] {
    var errors = leader == nil ? [GRPCStatus.noLeader.message] : []
    if status.isOutOfSpace, status.role == .leader {
      errors.append("memberID:\(status.id.number) alarm:NOSPACE ")
    }
    errors += [.diskFull, .diskHung, .filesLost].compactMap(status.condition).map {
      "this node \($0.message)"
    }
    if status.memberStatus == .nonMember {
      errors.append("this node is not a member of the cluster")
    }
    return errors
  }

  /// Handles etcd's `Alarm` RPC. The NOSPACE alarm is reported while the leader is out of space,
  /// and clears automatically.
  static func alarm(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let request = try AlarmRequest(message)
    guard request.action != AlarmRequest.activate else {
      throw GRPCStatus(
        .unimplemented,
        """
        alarms cannot be set: a node that is out of space rejects writes automatically, and \
        needs no alarm
        """
      )
    }
    guard request.action == AlarmRequest.list, request.alarm <= AlarmRequest.noSpace else {
      return context.fetch(context.node.fetchSummary) { _ in
        completion(.success(context.response()))
      }
    }
    func respond(_ leader: NodeStatus?) {
      let response = context.response { writer in
        guard let leader, leader.isOutOfSpace else { return }
        writer.write(2) {
          $0.write(1, leader.id.number)
          $0.write(2, Int64(AlarmRequest.noSpace))
        }
      }
      completion(.success(response))
    }
    guard let leader = context.node.leader, leader != context.node.header.node else {
      return context.fetch(context.node.fetchStatus) { respond($0.status) }
    }
    context.submit(.clusterStatus) { reply in
      guard case .status(let cluster) = reply.body else {
        return completion(.failure(reply.body.status))
      }
      respond(cluster.nodes.first { $0.id == leader })
    }
  }

  /// A no-op: old versions are freed continuously, so there is nothing to defragment.
  static func defragment(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    completion(.success([]))
  }

  static func hash(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    context.fetch(context.node.fetchStatus) { node in
      let hash = UInt64(truncatingIfNeeded: node.status.stateHash & 0xffff_ffff)
      completion(.success(context.response(at: node.status.revision) { $0.write(2, hash) }))
    }
  }

  /// Hashes the key history. The result is equal on all nodes for the same revision and compacted
  /// revision.
  static func hashKV(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let wanted = try IntegerPairRequest(message).field1
    context.reserve(0, toRead: .everything) { opened in
      guard case .success(let view) = opened else { return completion(opened.map { _ in [] }) }
      let revision = wanted > 0 ? Revision(UInt64(wanted)) : view.revision
      do throws(StoreRejection) { try view.checkRevision(revision) } catch {
        return completion(.failure(GRPCStatus(error)))
      }
      let (newest, compacted) = (view.revision, view.compacted.number)
      context.offload {
        view.historyHash(through: revision)
      } completion: { hash in
        let response = context.response(at: newest) { writer in
          writer.write(2, (hash ^ hash >> 32) & 0xffff_ffff)
          writer.write(3, compacted > 0 ? Int64(clamping: compacted) : -1)
          writer.write(4, revision.number)
        }
        completion(.success(response))
      }
    }
  }

  static func moveLeader(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let target = NodeID(UInt64(bitPattern: try IntegerPairRequest(message).field1))
    context.request.transferLeadership(to: target) { result in
      switch result.mapError(GRPCStatus.init) {
      case .success: completion(.success([]))
      case .failure(let status) where [.notFound, .invalidArgument].contains(status.code):
        completion(.failure(.etcd(.failedPrecondition, "bad leader transferee")))
      case .failure(let status): completion(.failure(status))
      }
    }
  }

  static func downgrade(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    throw GRPCStatus(.unimplemented, "to downgrade this cluster, see docs/guides/UPGRADING.md")
  }
}

private struct AlarmRequest: RequestMessage {
  static let (list, activate) = (0, 1)
  static let noSpace = 1

  var action = 0
  /// The alarm type, or 0 for all types.
  var alarm = 0

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.number {
    case 1: action = try field.enumValue()
    case 3: alarm = try field.enumValue()
    case _: break
    }
  }
}
