internal import BinaryCodec
internal import ClientProtocol
internal import RaftTypes

/// `etcdserverpb.Maintenance`.
enum MaintenanceService {
  /// Of the very node that was asked, with or without a leader.
  static func status(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let status = context.node.ownStatus
    // Some clients divide by it.
    let bytes = max(1, status.diskBytes)
    var writer = FieldWriter(capacity: 128)
    writer.write(context.header)
    writer.write(2, Limits.version)
    writer.write(3, bytes)
    writer.write(4, context.node.leader?.number ?? 0)
    writer.write(5, status.commitIndex.number)
    writer.write(6, status.term.number)
    writer.write(7, status.appliedIndex.number)
    if context.node.leader == nil { writer.write(8, Status.noLeader.message) }
    writer.write(9, bytes)
    writer.write(10, status.standing != .voter)
    writer.write(11, Limits.clusterVersion)
    answer(.success(writer.bytes))
  }

  /// There are no alarms to set: a node that has no room says so to each write, until it has.
  static func alarm(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    guard try LeaseRequest(message).first != 1 else {
      throw Status(
        .unimplemented, "alarms cannot be set: a node without room refuses writes itself")
    }
    answer(.success(headerAlone(context)))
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

  /// Of all versions that are kept, at the newest revision alone, which the answer names.
  static func hashKV(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let hash = context.node.keyHash
    var writer = FieldWriter()
    writer.write(context.header)
    writer.write(2, (hash ^ hash >> 32) & 0xffff_ffff)
    let oldest = context.node.oldestRevision
    writer.write(3, oldest > Revision(1) ? Int64(clamping: oldest.number) : -1)
    writer.write(4, context.node.stamp.revision.number)
    answer(.success(writer.bytes))
  }

  static func snapshot(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    throw Status(.unimplemented, "`kvctl snapshot save` takes a backup of this cluster")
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

  /// `grpc.health.v1.Health`: 1 is SERVING.
  static func health(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    var writer = FieldWriter()
    writer.write(1, context.node.leader == nil ? UInt64(2) : 1)
    answer(.success(writer.bytes))
  }

  private static func headerAlone(_ context: CallContext) -> [UInt8] {
    var writer = FieldWriter()
    writer.write(context.header)
    return writer.bytes
  }
}
