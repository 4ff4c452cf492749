internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import RaftTypes

/// Implements etcd's `etcdserverpb.Cluster` service. Adding a member is not supported, because that
/// requires the new node's disk ID; use `kvctl member add`.
///
/// Clients rely on etcd's specific errors to retry changes safely. Quoin's leader rejects all
/// invalid changes with the same error code, so this service derives the matching etcd error from
/// the committed membership.
enum ClusterService {
  static func list(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    func respond(_ view: MembershipView) {
      context.fetch(context.node.fetchSummary) { summary in
        completion(.success(response(view.membership.members.values, of: view, summary, context)))
      }
    }
    // Field 1 is `linearizable`. Clients before etcd 3.5 omit it, and need no quorum.
    guard try IntegerPairRequest(message).field1 == 0 else {
      // A leader reports its membership even if it has been deposed, so confirm a quorum first.
      return context.request.services.synchronize(timeout: context.request.timeout) { result in
        guard !context.request.isEnded else { return }
        if case .failure(let error) = result { return completion(.failure(GRPCStatus(error))) }
        readMembership(context, completion, respond)
      }
    }
    context.submit(.membership) { reply in
      guard case .membership(let view) = reply.body else {
        return completion(.failure(reply.body.status))
      }
      respond(view)
    }
  }

  static func remove(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let id = try node(message)
    func rejection(_ view: MembershipView) -> GRPCStatus? {
      guard view.membership.members[id] != nil else { return .noSuchMember }
      return view.membership.voters == [id] ? .notEnoughMembers : nil
    }
    func submit(_ summary: EtcdNodeSummary) {
      change(.remove(id), context, completion, rejection) { view in
        // Omit the removed member from the response. Its removal is committed, but a voter remains
        // briefly in the Raft joint configuration.
        let members = view.membership.members.values.filter { $0.id != id }
        completion(.success(response(members, of: view, summary, context)))
      }
    }
    readMembership(context, completion) { view in
      if let status = rejection(view) { return completion(.failure(status)) }
      context.fetch(context.node.fetchSummary) { submit($0) }
    }
  }

  /// Responds once the learner has become a voter, as etcd does.
  static func promote(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let id = try node(message)
    // Fetch the summary before promoting, so that a failed fetch cannot hide a completed change.
    context.fetch(context.node.fetchSummary) { promoteMember(id, $0, context, completion) }
  }

  private static func promoteMember(
    _ id: NodeID, _ summary: EtcdNodeSummary, _ context: EtcdCallContext,
    _ completion: @escaping UnaryCall.ResponseHandler
  ) {
    func rejection(_ view: MembershipView) -> GRPCStatus? {
      guard view.membership.members[id] != nil else { return .noSuchMember }
      return view.membership.isVoter(id) ? .notLearner : nil
    }
    func start() {
      change(.promote(id), context, completion, rejection) { _ in
        readMembership(context, completion, promoted: id) { view in
          completion(.success(response(view.membership.members.values, of: view, summary, context)))
        }
      }
    }
    readMembership(context, completion) { view in
      if let status = rejection(view) { return completion(.failure(status)) }
      let match = view.matches[id]?.number ?? 0
      guard match * 100 >= view.last.number * Limits.learnerReadyPercent else {
        return completion(.failure(.learnerNotReady))
      }
      // Also check that the learner is reachable and can store entries. A learner that stopped a
      // moment ago would still pass the replication check above.
      context.submit(.clusterStatus) { reply in
        guard case .status(let cluster) = reply.body else {
          return completion(.failure(reply.body.status))
        }
        let isReady = cluster.nodes.contains { $0.id == id && $0.canStore }
        if isReady { start() } else { completion(.failure(.learnerNotReady)) }
      }
    }
  }

  static func add(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    try reject(try MemberAddRequest(message).peerURLs, of: nil, context, completion)
  }

  static func update(
    _ context: EtcdCallContext, _ message: Bytes, _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let request = try MemberUpdateRequest(message)
    try reject(request.peerURLs, of: NodeID(request.id), context, completion)
  }

  /// Rejects a `MemberAdd` or `MemberUpdate` request: with etcd's error if etcd would reject it
  /// too, and as unimplemented otherwise.
  /// - Parameter member: The member to update, or nil for `MemberAdd`.
  private static func reject(
    _ peerURLs: [String], of member: NodeID?, _ context: EtcdCallContext,
    _ completion: @escaping UnaryCall.ResponseHandler
  ) throws(GRPCStatus) {
    let unimplemented = GRPCStatus(
      .unimplemented,
      "members are added with `kvctl member add`, and moved with `kvctl member address`")
    guard !peerURLs.isEmpty || member?.number ?? 0 != 0 else { throw unimplemented }
    let addresses = peerURLs.compactMap(address)
    guard addresses.count == peerURLs.count else { throw .badMemberURLs }
    readMembership(context, completion) { view in
      let members = view.membership.members
      if let member, members[member] == nil { return completion(.failure(.noSuchMember)) }
      let isTaken = members.values.contains {
        $0.id != member && addresses.contains($0.peerAddress)
      }
      completion(.failure(isTaken ? .peerURLExists : unimplemented))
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

  private static func node(_ message: Bytes) throws(GRPCStatus) -> NodeID {
    NodeID(UInt64(bitPattern: try IntegerPairRequest(message).field1))
  }

  /// Calls `next` with the leader's view of the membership once no change is in progress.
  /// - Parameter promoted: If set, also waits until this member is a voter. Any failure is then
  ///   reported as a timeout, because the promotion may still take effect later.
  private static func readMembership(
    _ context: EtcdCallContext, _ completion: @escaping UnaryCall.ResponseHandler,
    promoted: NodeID? = nil,
    reads: Int = Limits.maxMembershipPolls, _ next: @escaping (MembershipView) -> Void
  ) {
    let failure: GRPCStatus? = promoted == nil ? nil : .timedOut
    context.submit(.membership) { reply in
      guard case .membership(let view) = reply.body else {
        return completion(.failure(failure ?? reply.body.status))
      }
      let isStable = view.leader != nil && view.isCommitted && !view.membership.isJoint
      if isStable, promoted.map(view.membership.isVoter) ?? true { return next(view) }
      guard reads > 1 else {
        return completion(.failure(failure ?? (view.leader == nil ? .noLeader : .unhealthy)))
      }
      context.request.schedule(after: Limits.membershipInterval) {
        readMembership(context, completion, promoted: promoted, reads: reads - 1, next)
      }
    }
  }

  /// Submits a membership change and passes the resulting membership to `next`.
  /// - Parameter rejection: Derives etcd's specific error from the current membership, if a
  ///   concurrent change made this one invalid.
  private static func change(
    _ change: MembershipChange, _ context: EtcdCallContext,
    _ completion: @escaping UnaryCall.ResponseHandler,
    _ rejection: @escaping (MembershipView) -> GRPCStatus?,
    _ next: @escaping (MembershipView) -> Void
  ) {
    func finish(_ body: ClientReply.Body) {
      if case .membership(let view) = body { return next(view) }
      let status = body.status
      guard status.code == .invalidArgument else { return completion(.failure(status)) }
      readMembership(context, completion) { completion(.failure(rejection($0) ?? status)) }
    }
    guard case .remove = change else {
      return context.submit(.changeMembership(change)) { finish($0.body) }
    }
    context.request.changeMembershipAtVIP(change) { result in
      switch result {
      case .success(let body): finish(body)
      case .failure(let error): completion(.failure(GRPCStatus(error)))
      }
    }
  }

  private static func response(
    _ members: [Member], of view: MembershipView, _ summary: EtcdNodeSummary,
    _ context: EtcdCallContext
  ) -> [UInt8] {
    var writer = ProtobufWriter(capacity: 256)
    var header = context.header
    header.revision = nil
    writer.write(header)
    let scheme = summary.isEncrypted ? "https" : "http"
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

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    if field.number == 1 { try field.appendPeerURL(to: &peerURLs) }
  }
}

private struct MemberUpdateRequest: RequestMessage {
  var id: UInt64 = 0
  var peerURLs: [String] = []

  mutating func decodeField(_ field: ProtobufReader.Field) throws(GRPCStatus) {
    switch field.number {
    case 1: id = try field.uint64()
    case 2: try field.appendPeerURL(to: &peerURLs)
    case _: break
    }
  }
}

extension ProtobufReader.Field {
  fileprivate func appendPeerURL(to urls: inout [String]) throws(GRPCStatus) {
    guard urls.count < Limits.peerURLs else { throw .badMemberURLs }
    urls.append(try text())
  }
}
