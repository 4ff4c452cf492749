internal import BinaryCodec
internal import ClientProtocol
internal import KeyValueStore
internal import RaftTypes

/// `etcdserverpb.Maintenance`.
enum MaintenanceService {
  /// Of the very node that was asked, with or without a leader.
  static func status(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let status = context.node.ownStatus
    // Memory is what runs out, so it is the size that clients compare with the quota. Some divide
    // by the size.
    let memory = context.node.memory
    let bytes = max(1, memory.used)
    var writer = FieldWriter(capacity: 128)
    writer.write(context.header)
    writer.write(2, Limits.version)
    writer.write(3, bytes)
    writer.write(4, context.node.leader?.number ?? 0)
    writer.write(5, status.commitIndex.number)
    writer.write(6, status.term.number)
    writer.write(7, status.appliedIndex.number)
    for error in errors(of: status, leader: context.node.leader) { writer.write(8, error) }
    writer.write(9, bytes)
    writer.write(10, status.standing == .learner || status.standing == .joining)
    writer.write(11, Limits.clusterVersion)
    writer.write(12, memory.limit)
    // No downgrade is ever in progress.
    writer.write(13) { _ in }
    answer(.success(writer.bytes))
  }

  private static func errors(of status: NodeStatus, leader: NodeID?) -> [String] {
    var errors = leader == nil ? [Status.noLeader.message] : []
    if status.isOutOfSpace, status.role == .leader {
      errors.append("memberID:\(status.id.number) alarm:NOSPACE ")
    }
    let diskRemarks = [NodeStatus.diskFullRemark, NodeStatus.diskHungRemark]
    errors += status.remarks.filter(diskRemarks.contains).map { "this node \($0)" }
    if status.standing == .stranger { errors.append("this node is not a member of the cluster") }
    return errors
  }

  /// NOSPACE is listed while the leader rejects writes, and clears itself.
  static func alarm(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try AlarmRequest(message)
    guard request.action != AlarmRequest.activate else {
      throw Status(
        .unimplemented,
        """
        alarms cannot be set: a node that is out of space rejects writes automatically, and \
        needs no alarm
        """
      )
    }
    guard request.action == AlarmRequest.list, request.alarm <= AlarmRequest.noSpace else {
      return answer(.success(context.response()))
    }
    func respond(_ leader: NodeStatus?) {
      let response = context.response { writer in
        guard let leader, leader.isOutOfSpace else { return }
        writer.write(2) {
          $0.write(1, leader.id.number)
          $0.write(2, Int64(AlarmRequest.noSpace))
        }
      }
      answer(.success(response))
    }
    guard let leader = context.node.leader, leader != context.node.stamp.node else {
      return respond(context.node.ownStatus)
    }
    context.submit(.clusterStatus) { reply in
      guard case .status(let cluster) = reply.body else {
        return answer(.failure(reply.body.status))
      }
      respond(cluster.nodes.first { $0.id == leader })
    }
  }

  /// Old versions are dropped as it goes; nothing is left to do.
  static func defragment(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    answer(.success([]))
  }

  static func hash(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    var writer = FieldWriter()
    writer.write(context.header)
    writer.write(2, UInt64(truncatingIfNeeded: context.node.ownStatus.stateHash & 0xffff_ffff))
    answer(.success(writer.bytes))
  }

  /// Equal on all nodes for the same revision and the same compacted revision.
  static func hashKV(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let wanted = try LeaseRequest(message).first
    context.reserve(0, toRead: .everything) { opened in
      guard case .success(let view) = opened else { return answer(opened.map { _ in [] }) }
      let revision = wanted > 0 ? Revision(UInt64(wanted)) : view.revision
      do throws(StoreRefusal) { try view.checkRevision(revision) } catch {
        return answer(.failure(Status(error)))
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
        answer(.success(response))
      }
    }
  }

  static func moveLeader(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let target = NodeID(UInt64(bitPattern: try LeaseRequest(message).first))
    context.submit(.transferLeadership(to: target)) { reply in
      switch reply.body {
      case .transferred: answer(.success([]))
      case let body where [.notFound, .invalidArgument].contains(body.status.code):
        answer(.failure(.etcd(.failedPrecondition, "bad leader transferee")))
      case let body: answer(.failure(body.status))
      }
    }
  }

  static func downgrade(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    throw Status(.unimplemented, "to downgrade this cluster, see docs/guides/UPGRADING.md")
  }
}

private struct AlarmRequest: RequestMessage {
  static let (list, activate) = (0, 1)
  static let noSpace = 1

  var action = 0
  /// 0: every kind.
  var alarm = 0

  mutating func take(_ field: FieldReader.Field) throws(Status) {
    switch field.number {
    case 1: action = try field.choice()
    case 3: alarm = try field.choice()
    case _: break
    }
  }
}
