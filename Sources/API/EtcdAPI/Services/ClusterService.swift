internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import RaftTypes

/// `etcdserverpb.Cluster`. Members are added by `kvctl member add`, which knows their disks.
///
/// Clients match etcd's errors to make a change repeatable. The leader rejects all invalid changes
/// with one error code, so the reason is derived from the committed membership.
enum ClusterService {
  static func list(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    context.submit(.membership) { reply in
      guard case .membership(let view) = reply.body else {
        return answer(.failure(reply.body.status))
      }
      answer(.success(response(view.membership.members.values, of: view, context)))
    }
  }

  static func remove(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let id = try node(message)
    func rejection(_ view: MembershipView) -> Status? {
      guard view.membership.members[id] != nil else { return .noSuchMember }
      return view.membership.voters == [id] ? .notEnoughMembers : nil
    }
    readMembership(context, answer) { view in
      if let status = rejection(view) { return answer(.failure(status)) }
      change(.remove(id), context, answer, rejection) { view in
        // A voter stays in the joint configuration for a moment, but its removal is committed.
        let members = view.membership.members.values.filter { $0.id != id }
        answer(.success(response(members, of: view, context)))
      }
    }
  }

  /// Responds once the learner votes, as etcd does.
  static func promote(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let id = try node(message)
    func rejection(_ view: MembershipView) -> Status? {
      guard view.membership.members[id] != nil else { return .noSuchMember }
      return view.membership.isVoter(id) ? .notLearner : nil
    }
    func start() {
      change(.promote(id), context, answer, rejection) { _ in
        readMembership(context, answer, promoted: id) { view in
          answer(.success(response(view.membership.members.values, of: view, context)))
        }
      }
    }
    readMembership(context, answer) { view in
      if let status = rejection(view) { return answer(.failure(status)) }
      let match = view.matches[id]?.number ?? 0
      guard match * 100 >= view.last.number * Limits.learnerReadyPercent else {
        return answer(.failure(.learnerNotReady))
      }
      // A learner that has just stopped still has most of the log.
      context.submit(.clusterStatus) { reply in
        guard case .status(let cluster) = reply.body else {
          return answer(.failure(reply.body.status))
        }
        let isReady = cluster.nodes.contains { $0.id == id && $0.canStore }
        if isReady { start() } else { answer(.failure(.learnerNotReady)) }
      }
    }
  }

  static func add(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    try reject(try MemberAddRequest(message).peerURLs, of: nil, context, answer)
  }

  static func update(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let request = try MemberUpdateRequest(message)
    try reject(request.peerURLs, of: NodeID(request.id), context, answer)
  }

  /// Fails with etcd's error if etcd would reject the request too, and as unimplemented otherwise.
  /// - Parameter member: nil for a new one.
  private static func reject(
    _ peerURLs: [String], of member: NodeID?, _ context: CallContext,
    _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let unimplemented = Status(
      .unimplemented,
      "members are added with `kvctl member add`, and moved with `kvctl member address`")
    guard !peerURLs.isEmpty || member?.number ?? 0 != 0 else { throw unimplemented }
    let addresses = peerURLs.compactMap(address)
    guard addresses.count == peerURLs.count else { throw .badMemberURLs }
    readMembership(context, answer) { view in
      let members = view.membership.members
      if let member, members[member] == nil { return answer(.failure(.noSuchMember)) }
      let isTaken = members.values.contains {
        $0.id != member && addresses.contains($0.peerAddress)
      }
      answer(.failure(isTaken ? .peerURLExists : unimplemented))
    }
  }

  /// The `host:port` of a peer URL; nil if it has another form.
  private static func address(in url: String) -> String? {
    guard let scheme = ["http://", "https://"].first(where: { url.hasPrefix($0) }) else {
      return nil
    }
    let address = url.dropFirst(scheme.count)
    guard !address.contains("/"), let colon = address.lastIndex(of: ":"),
      UInt16(address[colon...].dropFirst()) != nil
    else { return nil }
    return String(address)
  }

  private static func node(_ message: Bytes) throws(Status) -> NodeID {
    NodeID(UInt64(bitPattern: try LeaseRequest(message).first))
  }

  /// Calls `next` with the leader's membership once no change is in progress.
  /// - Parameter promoted: also waits until this member is a voter. Its promotion may still happen
  ///   after a failure, which is therefore reported as a timeout.
  private static func readMembership(
    _ context: CallContext, _ answer: @escaping UnaryCall.Answer, promoted: NodeID? = nil,
    reads: Int = Limits.membershipReads, _ next: @escaping (MembershipView) -> Void
  ) {
    let failure: Status? = promoted == nil ? nil : .timedOut
    context.submit(.membership) { reply in
      guard case .membership(let view) = reply.body else {
        return answer(.failure(failure ?? reply.body.status))
      }
      let isStable = view.leader != nil && view.isCommitted && !view.membership.isJoint
      if isStable, promoted.map(view.membership.isVoter) ?? true { return next(view) }
      guard reads > 1 else {
        return answer(.failure(failure ?? (view.leader == nil ? .noLeader : .unhealthy)))
      }
      context.request.schedule(after: Limits.membershipInterval) {
        readMembership(context, answer, promoted: promoted, reads: reads - 1, next)
      }
    }
  }

  /// - Parameter rejection: explains a rejection that is due to a concurrent change.
  private static func change(
    _ change: MembershipChange, _ context: CallContext, _ answer: @escaping UnaryCall.Answer,
    _ rejection: @escaping (MembershipView) -> Status?, _ next: @escaping (MembershipView) -> Void
  ) {
    context.submit(.changeMembership(change)) { reply in
      if case .membership(let view) = reply.body { return next(view) }
      let status = reply.body.status
      guard status.code == .invalidArgument else { return answer(.failure(status)) }
      readMembership(context, answer) { answer(.failure(rejection($0) ?? status)) }
    }
  }

  private static func response(
    _ members: [Member], of view: MembershipView, _ context: CallContext
  ) -> [UInt8] {
    var writer = FieldWriter(capacity: 256)
    var header = context.header
    header.revision = nil
    writer.write(header)
    let scheme = context.node.isEncrypted ? "https" : "http"
    for member in members {
      writer.write(2) {
        $0.write(1, member.id.number)
        $0.write(2, "\(member.id)")
        $0.write(3, "\(scheme)://\(member.peerAddress)")
        $0.write(4, "\(scheme)://\(member.clientAddress)")
        $0.write(5, !view.membership.isVoter(member.id))
      }
    }
    return writer.bytes
  }
}

private struct MemberAddRequest: RequestMessage {
  var peerURLs: [String] = []

  mutating func take(_ field: FieldReader.Field) throws(Status) {
    if field.number == 1 { peerURLs.append(try field.text()) }
  }
}

private struct MemberUpdateRequest: RequestMessage {
  var id: UInt64 = 0
  var peerURLs: [String] = []

  mutating func take(_ field: FieldReader.Field) throws(Status) {
    switch field.number {
    case 1: id = try field.uint64()
    case 2: peerURLs.append(try field.text())
    case _: break
    }
  }
}
