internal import ClientProtocol
internal import ClientServices
internal import RaftTypes

/// Who belongs to the cluster.
enum MemberRoutes {
  static let all = [
    Route(
      .get, "/v1/cluster/members", "lists voters, learners and joining members, with their lag"
    ) { _, _ in .ask(.membership, .members) },
    Route(
      .post, "/v1/cluster/members",
      """
      `{"id":4,"peer":"host:7380","client":"host:7379","disk":"d1f2e","learner":false,\
      "replace":2}` adds a member; `disk` comes from the new node's status; `learner` and \
      `replace` are optional
      """
    ) { request, _ throws(ClientError) in
      .ask(.changeMembership(try MemberReader.read(request.body)), .members)
    },
    Route(.delete, "/v1/cluster/members/{id}", "removes a member", asks: change { .remove($0) }),
    Route(
      .post, "/v1/cluster/members/{id}/promote", "promotes a learner to voter",
      asks: change { .promote($0) }),
    Route(
      .post, "/v1/cluster/members/{id}/demote", "demotes a voter to learner",
      asks: change { .demote($0) }),
    Route(
      .post, "/v1/cluster/members/{id}/address",
      #"`{"peer":"host:7380","client":"host:7379"}` updates a member's addresses"#
    ) { request, _ throws(ClientError) in
      let place = try MemberReader.readPlace(request.body, of: try member(of: request))
      return .ask(.changeMembership(.move([place])), .members)
    },
  ]

  /// Asks for a change of the member that the path names.
  private static func change(
    _ make: @escaping @Sendable (NodeID) -> MembershipChange
  ) -> @Sendable (Request, Limits) throws(ClientError) -> Route.Question {
    { request, _ throws(ClientError) in
      .ask(.changeMembership(make(try member(of: request))), .members)
    }
  }

  private static func member(of request: Request) throws(ClientError) -> NodeID {
    guard let number = Decimal.read(request.key), number > 0 else {
      throw .badRequest("a member ID must be a positive integer")
    }
    return NodeID(number)
  }
}

extension ReplyForm {
  fileprivate static let members = ReplyForm(.other) { reply, response throws(ClientError) in
    guard case .membership(let view) = reply else { throw .unexpectedReply }
    response.json.write(view)
  }
}
