internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import JSONText

/// Routes for locks and semaphores. With `If-Lock`, the store rejects writes from a client that has
/// lost its lock.
enum LockRoutes {
  static let all = [
    Route(
      .post, "/v1/locks/{name}",
      """
      `{"ttl":"10s","wait":"30s"}` acquires the lock; returns `name`, `lease` and the fencing \
      `token`, or 409 after `wait`. `slots` makes it a semaphore; `value` describes the holder
      """, [.resume, .waited]
    ) { request, limits throws(ClientError) in
      let body = try LeaseRequestBody(
        of: request, allowing: [.ttl, .wait, .slots, .value], limits)
      return try acquire(body, for: request, limits)
    },
    Route(
      .delete, "/v1/locks/{name}", "releases the lock; 412 if another client holds it", [.token]
    ) { request, _ throws(ClientError) in try release(request) },
    Route(
      .get, "/v1/locks/{name}", "lists holders and waiters, in order", [.consistency]
    ) { request, _ throws(ClientError) in
      .submit(.read(request.queue.query, try request.consistency()), .queue(request.queue))
    },
  ]

  /// - Parameter includesValue: Whether the response echoes the value, as it does for an election.
  static func acquire(
    _ body: LeaseRequestBody, for request: Request, _ limits: Limits, includesValue: Bool = false
  ) throws(ClientError) -> Route.Action {
    let waited = min(try request.parameters.number(.waited) ?? 0, body.wait)
    let resumed = try request.parameters.number(.resume)
    guard resumed != 0, resumed ?? 0 < 1 << 63 else {
      throw .badRequest("resume is not a lease ID; use the redirect's Location unchanged")
    }
    let options = LockWaiter.Options(
      wait: .milliseconds(body.wait - waited),
      outageTolerance: try request.timeout(limits) ?? Limits.lockOutageTolerance)
    return try request.serve(limits, isLongRunning: true) { context, completion in
      let (id, start) = (resumed.map { LeaseID($0) } ?? context.services.newLeaseID(), context.now)
      let lease = LockAcquisition.Lease.new(
        id, timeToLive: body.timeToLive,
        idempotencyKey: request.fields.options?.idempotencyKey)
      var acquisition = LockAcquisition(
        request.queue, value: body.value, slots: body.slots, lease: lease)
      acquisition.isResumed = resumed != nil
      LockWaiter.acquire(acquisition, options, in: context) { result in
        if context.interruption == .redirect {
          let total = waited + context.now.since(start).milliseconds
          request.resumeParameters = [(.resume, "\(id.number)"), (.waited, "\(total)")]
        }
        completion(result)
      }
    } render: { grant, response in
      response.json.beginObject()
      response.json.member("name", data: grant.name)
      if includesValue { response.json.member("value", data: body.value) }
      response.json.member("token", grant.token.number)
      response.json.member("lease", grant.lease.number)
      response.json.member("ttl_ms", grant.timeToLive)
      response.json.endObject()
    }
  }

  static func release(_ request: Request) throws(ClientError) -> Route.Action {
    .write(.release(try request.heldLock()), .released)
  }
}

extension Request {
  /// The queue of holders and waiters for the lock or election named in the URL path.
  var queue: LockQueue { LockQueue(key, scope: .direct) }

  /// Returns the lock name from the path together with the `token` parameter.
  func heldLock() throws(ClientError) -> LockGuard {
    guard let token = try parameters.revision(.token) else {
      throw .badRequest("token is missing: pass the fencing token that the POST returned")
    }
    return LockGuard(name: key, token: token)
  }
}

extension ReplyRenderer {
  fileprivate static let released = ReplyRenderer(.write) { reply, response throws(ClientError) in
    let result = try reply.result()
    response.json.beginObject()
    response.json.member("released", true)
    response.json.member("revision", result.revision.number)
    response.json.endObject()
  }

  fileprivate static func queue(_ emptyQueue: LockQueue) -> ReplyRenderer {
    ReplyRenderer(.read) { reply, response throws(ClientError) in
      let queue = try emptyQueue.load(try reply.page())
      response.json.beginObject()
      response.json.member("holders", queue.holders)
      response.json.member("waiting", queue.waiters)
      response.json.endObject()
    }
  }
}

extension JSONWriter {
  fileprivate mutating func member(_ name: StaticString, _ entries: ArraySlice<KeyValue>) {
    self.name(name)
    beginArray()
    for entry in entries {
      beginObject()
      member("token", entry.createRevision.number)
      member("lease", entry.lease?.number ?? 0)
      member("value", data: entry.value)
      endObject()
    }
    endArray()
  }
}
