internal import BinaryCodec
internal import ClientProtocol
internal import Coordination
internal import JSONText

/// Locks and semaphores. The store itself refuses who has lost one (`If-Lock`).
enum LockRoutes {
  static let all = [
    Route(
      .post, "/v1/locks/{name}",
      """
      `{"ttl":"10s","wait":"30s"}`: `name`, `token` and `lease`, or 409 when it was not free in \
      time; `slots` for a semaphore, `value` for whoever looks who holds it
      """
    ) { request, limits throws(ClientError) in
      let wish = try LeaseWish(request.body, taking: [.ttl, .wait, .slots, .value], limits)
      let timeout = try request.timeout(limits)
      return .run { LockAnswer(request, wish, timeout: timeout, on: $0) }
    },
    Route(
      .delete, "/v1/locks/{name}", "gives it back; 412 when somebody else holds it by now", [.token]
    ) { request, _ throws(ClientError) in try release(request) },
    Route(
      .get, "/v1/locks/{name}", "who holds it, and who waits, in their order", [.consistency]
    ) { request, _ throws(ClientError) in
      .ask(
        .read(RangeQuery(range: request.places), try request.consistency()), .queue(request.key))
    },
  ]

  static func release(_ request: Request) throws(ClientError) -> Route.Question {
    let lock = try request.heldLock()
    let operation = Command.Operation.release(lock)
    let command = Command(operation, key: request.operationKey(of: operation), lock: lock)
    return .ask(.write(command.encoded()[...]), .released)
  }
}

extension Request {
  /// Where those stand who want the lock that the path names.
  var places: KeyRange { LockGuard(name: key, token: Revision(0)).places }

  /// The lock that the path names, held by whom `token` names.
  func heldLock() throws(ClientError) -> LockGuard {
    guard let token = try parameters.revision(.token) else {
      throw .badRequest("token is missing: it came with the answer to the POST")
    }
    return LockGuard(name: key, token: token)
  }
}

extension ReplyForm {
  fileprivate static let released = ReplyForm(.write) { reply, response throws(ClientError) in
    let result = try reply.result()
    response.json.beginObject()
    response.json.member("released", true)
    response.json.member("revision", result.revision.number)
    response.json.endObject()
  }

  fileprivate static func queue(_ name: Bytes) -> ReplyForm {
    ReplyForm(.read) { reply, response throws(ClientError) in
      let queue = LockQueue(name, try reply.places().items)
      response.json.beginObject()
      response.json.member("holders", queue.holders)
      response.json.member("waiting", queue.waiting)
      response.json.endObject()
    }
  }
}

extension JSONWriter {
  fileprivate mutating func member(_ name: StaticString, _ places: ArraySlice<KeyValue>) {
    self.name(name)
    beginArray()
    for place in places {
      beginObject()
      member("token", place.createRevision.number)
      member("lease", place.lease?.number ?? 0)
      member("value", data: place.value)
      endObject()
    }
    endArray()
  }
}

extension ClientReply.Body {
  /// All who stand at a lock.
  func places() throws(ClientError) -> RangeResult {
    let page = try page()
    guard !page.more else { throw .queueTooLong }
    return page
  }
}
