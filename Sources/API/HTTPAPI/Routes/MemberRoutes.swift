internal import ClientProtocol
internal import ClientServices
internal import RaftTypes

/// Routes that list and change the cluster membership.
enum MemberRoutes {
  static let all = [
    Route(
      .get, "/v1/cluster/members", "lists voters, learners and joining members, with their lag"
    ) { _, _ in .submit(.membership, .members) },
    Route(
      .post, "/v1/cluster/members",
      """
      `{"id":4,"peer":"host:7380","client":"host:7379","disk":"d1f2e","learner":false,\
      "replace":2}` adds a member; `disk` comes from the new node's status; `learner` and \
      `replace` are optional
      """
    ) { request, _ throws(ClientError) in
      .submit(.changeMembership(try MemberRequestParser.read(request.body)), .members)
    },
    Route(
      .delete, "/v1/cluster/members/{id}", "removes a member", action: removeVote { .remove($0) }),
    Route(
      .post, "/v1/cluster/members/{id}/promote", "promotes a learner to voter",
      action: change { .promote($0) }),
    Route(
      .post, "/v1/cluster/members/{id}/demote", "demotes a voter to learner",
      action: removeVote { .demote($0) }),
    Route(
      .post, "/v1/cluster/members/{id}/address",
      #"`{"peer":"host:7380","client":"host:7379"}` updates a member's addresses"#
    ) { request, _ throws(ClientError) in
      let endpoints = try MemberRequestParser.readEndpoints(
        request.body, of: try member(of: request))
      return .submit(.changeMembership(.move([endpoints])), .members)
    },
  ]

  /// Returns a handler that submits a membership change for the member ID in the path.
  private static func change(
    _ make: @escaping @Sendable (NodeID) -> MembershipChange
  ) -> @Sendable (Request, Limits) throws(ClientError) -> Route.Action {
    { request, _ throws(ClientError) in
      .submit(.changeMembership(make(try member(of: request))), .members)
    }
  }

  /// Like `change`, for a change that can end this node's leadership. The holder of the virtual IP
  /// could not respond afterward, so it leaves the request to its successor.
  private static func removeVote(
    _ make: @escaping @Sendable (NodeID) -> MembershipChange
  ) -> @Sendable (Request, Limits) throws(ClientError) -> Route.Action {
    { request, limits throws(ClientError) in
      guard request.isAtVirtualAddress else { return try change(make)(request, limits) }
      let id = try member(of: request)
      try request.validateHeaderOptions(for: nil)
      return try request.serve(limits) {
        (context, completion: @escaping Completion<ClientReply.Body>) in
        context.changeMembershipAtVIP(make(id), completion)
      } render: { reply, response throws(ClientError) in
        if case .failed(let error) = reply { throw error }
        try ReplyRenderer.members.render(reply, &response)
      }
    }
  }

  private static func member(of request: Request) throws(ClientError) -> NodeID {
    guard let number = DecimalParser.read(request.key), number > 0 else {
      throw .badRequest("a member ID must be a positive integer")
    }
    return NodeID(number)
  }
}

extension ReplyRenderer {
  fileprivate static let members = ReplyRenderer(.other) { reply, response throws(ClientError) in
    guard case .membership(let view) = reply else { throw .unexpectedReply }
    response.json.write(view)
  }
}
