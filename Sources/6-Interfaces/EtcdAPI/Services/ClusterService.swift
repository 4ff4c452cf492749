internal import BinaryCodec
internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// `etcdserverpb.Cluster`. New members come by `kvctl member add`, which knows their disks.
enum ClusterService {
  static func list(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    questions.ask(.membership) { answer(Self.answer($0, questions)) }
  }

  static func remove(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    change(.remove(try node(message)), questions, answer)
  }

  static func promote(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    change(.promote(try node(message)), questions, answer)
  }

  static func refuse(
    _ questions: Questions, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    throw Status(
      .unimplemented,
      "members are added with `kvctl member add`, and moved with `kvctl member address`")
  }

  private static func node(_ message: Bytes) throws(Status) -> NodeID {
    NodeID(UInt64(bitPattern: try LeaseRequest(message).first))
  }

  private static func change(
    _ change: MembershipChange, _ questions: Questions, _ answer: @escaping UnaryCall.Answer
  ) {
    questions.ask(.changeMembership(change)) { reply in
      if reply.body.failure.code == .notFound { return answer(.failure(.noSuchMember)) }
      answer(Self.answer(reply, questions))
    }
  }

  private static func answer(
    _ reply: ClientReply, _ questions: Questions
  ) -> Result<[UInt8], Status> {
    guard case .membership(let view) = reply.body else { return .failure(reply.body.failure) }
    var writer = FieldWriter(capacity: 256)
    var header = questions.header(of: reply)
    header.revision = nil
    writer.write(header)
    let scheme = questions.port.isEncrypted ? "https" : "http"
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
