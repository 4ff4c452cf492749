public import ClientProtocol
internal import JSONText
public import RaftTypes

// A membership change returns once its first configuration entry is committed. The leader completes
// the remaining steps, and `members` shows the progress. After a lost reply the outcome is
// `unknown`: check `members` before retrying.
extension KeyValueClient {
  /// Returns the cluster's membership.
  public func members() async throws(ClientError) -> MembershipResponse {
    try await membersDocument().0
  }

  /// Adds a node to the cluster, using the identity that it reported through `node()`.
  ///
  /// - Parameters:
  ///   - peerAddress: the node's `host:port` for other members.
  ///   - clientAddress: the node's `host:port` for clients.
  @discardableResult
  public func addMember(
    _ node: NodeInfoResponse, peerAddress: String, clientAddress: String,
    as targetRole: MemberTargetRole = .voter
  ) async throws(ClientError) -> MembershipResponse {
    let endpoints = MemberEndpoints(
      id: node.id, peerAddress: peerAddress, clientAddress: clientAddress)
    return try await addMember(endpoints, on: node.disk, as: targetRole)
  }

  /// Adds a member, given its endpoints and its disk incarnation (the unique ID of its data
  /// directory). A joining node calls this to add itself.
  @discardableResult
  package func addMember(
    _ endpoints: MemberEndpoints, on disk: DiskIncarnation, as targetRole: MemberTargetRole
  ) async throws(ClientError) -> MembershipResponse {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("id", endpoints.id.number)
    writer.member("peer", endpoints.peerAddress)
    writer.member("client", endpoints.clientAddress)
    writer.member("disk", disk.description)
    switch targetRole {
    case .voter: break
    case .learner: writer.member("learner", true)
    case .replacement(let old): writer.member("replace", old.number)
    }
    writer.endObject()
    return try await change(
      HTTPRequest(.post, "/v1/cluster/members", body: writer.bytes[...]))
  }

  /// Promotes a learner to voter once it has caught up.
  @discardableResult
  public func promoteMember(_ id: NodeID) async throws(ClientError) -> MembershipResponse {
    try await change(HTTPRequest(.post, "/v1/cluster/members/\(id.number)/promote"))
  }

  /// Demotes a voter to learner.
  @discardableResult
  public func demoteMember(_ id: NodeID) async throws(ClientError) -> MembershipResponse {
    try await change(HTTPRequest(.post, "/v1/cluster/members/\(id.number)/demote"))
  }

  /// Changes a member's peer and client addresses (`host:port`), before or after its host moves.
  @discardableResult
  public func moveMember(
    _ id: NodeID, peerAddress: String, clientAddress: String
  ) async throws(ClientError) -> MembershipResponse {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("peer", peerAddress)
    writer.member("client", clientAddress)
    writer.endObject()
    return try await change(
      HTTPRequest(
        .post, "/v1/cluster/members/\(id.number)/address", body: writer.bytes[...]))
  }

  /// Removes a member. A leader that is removed transfers leadership.
  @discardableResult
  public func removeMember(_ id: NodeID) async throws(ClientError) -> MembershipResponse {
    try await change(HTTPRequest(.delete, "/v1/cluster/members/\(id.number)"))
  }

  /// Returns the identity of the first node that responds.
  public func node() async throws(ClientError) -> NodeInfoResponse {
    try await perform(HTTPRequest(.get, "/v1/status"), .read) { reply throws(ReplyDecodingError) in
      try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        try JSONReplyParser.nodeInfo(&scanner)
      }
    }
  }

  private func change(_ request: HTTPRequest) async throws(ClientError) -> MembershipResponse {
    try await perform(request, .write(ifUnknown: .fail)) { reply throws(ReplyDecodingError) in
      try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        try JSONReplyParser.membership(&scanner)
      }
    }
  }
}

extension KeyValueClient {
  /// Returns the membership together with the raw JSON response.
  package func membersDocument() async throws(ClientError) -> (MembershipResponse, [UInt8]) {
    try await perform(HTTPRequest(.get, "/v1/cluster/members"), .read) {
      reply throws(ReplyDecodingError) in
      let membership = try JSONReplyParser.document(reply.body) { scanner throws(JSONError) in
        try JSONReplyParser.membership(&scanner)
      }
      return (membership, reply.body)
    }
  }
}
