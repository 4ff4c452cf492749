internal import BinaryCodec
internal import ClientProtocol
internal import Coordination
internal import JSONText

/// Who of many does something that one must do. An election is a lock whose holder says something
/// of itself, and that others look at.
enum ElectionRoutes {
  static let all = [
    Route(
      .post, "/v1/elections/{name}",
      """
      `{"value":"host-1","ttl":"10s","wait":"30s"}`: stands for election; `name`, `value`, `token` \
      and `lease` once it has won, or 409 when others led all the time
      """
    ) { request, limits throws(ClientError) in
      let wish = try LeaseWish(request.body, taking: [.value, .ttl, .wait], limits)
      let timeout = try request.timeout(limits)
      return .run { server in
        LockAnswer(request, wish, timeout: timeout, on: server) {
          $0.member("value", data: wish.value)
        }
      }
    },
    Route(
      .get, "/v1/elections/{name}", "the leader's `value`, `token` and `lease`; 404 without one",
      [.consistency]
    ) { request, _ throws(ClientError) in
      .ask(
        .read(RangeQuery(range: request.places), try request.consistency()), .leader(request.key))
    },
    Route(
      .put, "/v1/elections/{name}",
      #"`{"value":"…"}`: the leader says something else of itself; 412 when it leads no longer"#,
      [.token], asks: proclaim),
    Route(
      .delete, "/v1/elections/{name}", "resigns; 412 when somebody else leads by now", [.token]
    ) { request, _ throws(ClientError) in try LockRoutes.release(request) },
    Route(
      .get, "/v1/elections/{name}/watch",
      "a line for the leader, and for each that follows: `token` is null while nobody leads"
    ) { request, _ in .run { ElectionWatch(request, on: $0) } },
  ]

  private static func proclaim(
    _ request: Request, _ limits: Limits
  ) throws(ClientError) -> Route.Question {
    let value = try LeaseWish(request.body, taking: [.value], limits).value
    guard !value.starts(with: "slots=".utf8) else {
      throw .badRequest("value does not begin with slots=: that is a semaphore's")
    }
    let lock = try request.heldLock()
    let places = ClientRequest.read(RangeQuery(range: request.places), .linearizable)
    let first = SteppedAnswer.Step.ask(places) { reply throws(ClientError) in
      let queue = LockQueue(lock.name, try reply.places().items)
      guard let place = queue.holders.first(where: { $0.createRevision == lock.token }) else {
        throw ClientError(.lockLost)
      }
      let put = Command.Operation.put(Put(key: place.key, value: value, lease: place.lease))
      // The log has the last word on who leads.
      let command = Command(put, key: request.operationKey(of: put), lock: lock)
      return .ask(.write(command.encoded()[...])) { _ in
        .answer(.proclaimed(place, lock.name, value))
      }
    }
    return .run { SteppedAnswer(request, on: $0, first) }
  }
}

extension ReplyForm {
  fileprivate static func leader(_ name: Bytes) -> ReplyForm {
    ReplyForm(.read) { reply, response throws(ClientError) in
      guard let leader = LockQueue(name, try reply.places().items).places.first else {
        throw ClientError(
          .notFound, "nobody leads", outcome: .notApplied, retryable: true)
      }
      response.json.writeLeader(leader, of: name)
    }
  }

  fileprivate static func proclaimed(
    _ place: KeyValue, _ name: Bytes, _ value: Bytes
  ) -> ReplyForm {
    ReplyForm(.write) { reply, response throws(ClientError) in
      let revision = try reply.result().revision
      response.json.writeLeader(
        KeyValue(
          key: place.key, value: value, createRevision: place.createRevision,
          modRevision: revision, version: place.version + 1, lease: place.lease), of: name)
    }
  }
}
