internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// `etcdserverpb.Cluster`. New members come by `kvctl member add`, which knows their disks.
enum ClusterService {
  static func list(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    context.submit(.membership) { answer(Self.answer($0, context)) }
  }

  static func remove(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    change(.remove(try node(message)), context, answer)
  }

  static func promote(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    change(.promote(try node(message)), context, answer)
  }

  static func refuse(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    throw Status(
      .unimplemented,
      "members are added with `kvctl member add`, and moved with `kvctl member address`")
  }

  private static func node(_ message: Bytes) throws(Status) -> NodeID {
    NodeID(UInt64(bitPattern: try LeaseRequest(message).first))
  }

  private static func change(
    _ change: MembershipChange, _ context: CallContext, _ answer: @escaping UnaryCall.Answer
  ) {
    context.submit(.changeMembership(change)) { reply in
      if reply.body.status.code == .notFound { return answer(.failure(.noSuchMember)) }
      answer(Self.answer(reply, context))
    }
  }

  private static func answer(
    _ reply: ClientReply, _ context: CallContext
  ) -> Result<[UInt8], Status> {
    guard case .membership(let view) = reply.body else { return .failure(reply.body.status) }
    var writer = FieldWriter(capacity: 256)
    var header = context.header(of: reply)
    header.revision = nil
    writer.write(header)
    let scheme = context.node.isEncrypted ? "https" : "http"
    for member in view.membership.members.values {
      writer.write(2) {
        $0.write(1, member.id.number)
        $0.write(2, "\(member.id)")
        $0.write(3, "\(scheme)://\(member.peerAddress)")
        $0.write(4, "\(scheme)://\(member.clientAddress)")
        $0.write(5, !view.membership.isVoter(member.id))
      }
    }
    return .success(writer.bytes)
  }
}
