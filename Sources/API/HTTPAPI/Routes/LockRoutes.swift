internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import JSONText

/// Locks and semaphores. The store itself refuses who has lost one (`If-Lock`).
enum LockRoutes {
  static let all = [
    Route(
      .post, "/v1/locks/{name}",
      """
      `{"ttl":"10s","wait":"30s"}` acquires the lock; returns `name`, `lease` and the fencing \
      `token`, or 409 after `wait`. `slots` makes it a semaphore; `value` describes the holder
      """
    ) { request, limits throws(ClientError) in
      let wish = try LeaseWish(request.body, taking: [.ttl, .wait, .slots, .value], limits)
      return try acquire(wish, for: request, limits)
    },
    Route(
      .delete, "/v1/locks/{name}", "releases the lock; 412 if another client holds it", [.token]
    ) { request, _ throws(ClientError) in try release(request) },
    Route(
      .get, "/v1/locks/{name}", "lists holders and waiters, in order", [.consistency]
    ) { request, _ throws(ClientError) in
      .ask(.read(request.queue.query, try request.consistency()), .queue(request.queue))
    },
  ]

  /// - Parameter showsValue: the response repeats the value, as that of an election does.
  static func acquire(
    _ wish: LeaseWish, for request: Request, _ limits: Limits, showsValue: Bool = false
  ) throws(ClientError) -> Route.Question {
    let options = LockWaiter.Options(
      wait: .milliseconds(wish.wait),
      outageTolerance: try request.timeout(limits) ?? Limits.lockOutage)
    return try request.serve(limits, waits: true) { context, completion in
      let lease = LockAcquisition.Lease.new(
        context.services.newLeaseID(), timeToLive: wish.timeToLive,
        idempotencyKey: request.fields.reservations?.name)
      let acquisition = LockAcquisition(
        request.queue, value: wish.value, slots: wish.slots, lease: lease)
      LockWaiter.acquire(acquisition, options, in: context, completion)
    } render: { grant, response in
      response.json.beginObject()
      response.json.member("name", data: grant.name)
      if showsValue { response.json.member("value", data: wish.value) }
      response.json.member("token", grant.token.number)
      response.json.member("lease", grant.lease.number)
      response.json.member("ttl_ms", grant.timeToLive)
      response.json.endObject()
    }
  }

  static func release(_ request: Request) throws(ClientError) -> Route.Question {
    .write(.release(try request.heldLock()), .released)
  }
}

extension Request {
  /// Of the lock or election that the path names.
  var queue: LockQueue { LockQueue(key, scope: .direct) }

  /// The lock that the path names, held by whom `token` names.
  func heldLock() throws(ClientError) -> LockGuard {
    guard let token = try parameters.revision(.token) else {
      throw .badRequest("token is missing: pass the fencing token that the POST returned")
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

  fileprivate static func queue(_ unread: LockQueue) -> ReplyForm {
    ReplyForm(.read) { reply, response throws(ClientError) in
      let queue = try unread.load(try reply.page())
      response.json.beginObject()
      response.json.member("holders", queue.holders)
      response.json.member("waiting", queue.waiters)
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
