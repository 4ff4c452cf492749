internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// Routes for leader election among clients. An election is a lock whose holder publishes a value
/// that other clients can observe.
enum ElectionRoutes {
  static let all = [
    Route(
      .post, "/v1/elections/{name}",
      """
      `{"value":"host-1","ttl":"10s","wait":"30s"}` campaigns; returns `name`, `value`, `token` \
      and `lease` once elected, or 409 after `wait`
      """, [.resume, .waited]
    ) { request, limits throws(ClientError) in
      let body = try LeaseRequestBody(of: request, allowing: [.value, .ttl, .wait], limits)
      return try LockRoutes.acquire(body, for: request, limits, includesValue: true)
    },
    Route(
      .get, "/v1/elections/{name}",
      "returns the leader's `value`, `token` and `lease`; 404 if there is none",
      [.consistency]
    ) { request, _ throws(ClientError) in
      .submit(.read(request.queue.headQuery, try request.consistency()), .leader(request.queue))
    },
    Route(
      .put, "/v1/elections/{name}",
      #"`{"value":"…"}` proclaims a new value; 412 if the caller is not the leader"#,
      [.token], action: proclaim),
    Route(
      .delete, "/v1/elections/{name}", "resigns; 412 if another client is the leader", [.token]
    ) { request, _ throws(ClientError) in try LockRoutes.release(request) },
    Route(
      .get, "/v1/elections/{name}/watch",
      "streams the leader, one line per change; `token` is null while there is none"
    ) { request, limits throws(ClientError) in
      let duration = try request.duration(limits)
      return .run { ElectionLeaderStream(request, on: $0, duration: duration) }
    },
  ]

  private static func proclaim(
    _ request: Request, _ limits: Limits
  ) throws(ClientError) -> Route.Action {
    let value = try LeaseRequestBody(of: request, allowing: [.value], limits).value
    guard !value.starts(with: "slots=".utf8) else {
      throw .badRequest("value must not begin with slots=, which is reserved for semaphores")
    }
    let lock = try request.heldLock()
    return try request.serve(limits) {
      $0.proclaim(value, as: lock, idempotencyKey: request.fields.options?.idempotencyKey, $1)
    } render: { leader, response in
      response.json.writeLeader(leader, of: lock.name)
    }
  }
}

extension ReplyRenderer {
  fileprivate static func leader(_ queue: LockQueue) -> ReplyRenderer {
    ReplyRenderer(.read) { reply, response throws(ClientError) in
      guard let leader = try queue.load(try reply.page()).entries.first else {
        throw ClientError(
          .notFound, "the election has no leader", outcome: .notApplied, retryable: true)
      }
      response.json.writeLeader(leader, of: queue.name)
    }
  }
}
