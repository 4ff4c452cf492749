internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

/// Rarely used request headers, stored in a separate object to keep `RequestHeaders` small.
final class UncommonRequestHeaders {
  /// The `Idempotency-Key` header.
  var idempotencyKey: Bytes?
  /// The `If-Lock: name@token` header.
  var lock: LockGuard?
  /// The `Last-Event-ID` header: the last revision that a browser received.
  var lastEventID: Revision?
}

extension Request {
  /// Rejects `If-Lock` and `Idempotency-Key` on routes that would ignore them, because the client
  /// relies on their effect. An idempotency key on a GET is harmless.
  func validateHeaderOptions(for query: Route.Action?) throws(ClientError) {
    guard let options = fields.options else { return }
    let hasIdempotencyKey = options.idempotencyKey != nil && route.method != .get
    switch query {
    case .write: return
    case .run where options.lock == nil: return
    case .submit, .longPoll, .watch, .run, nil:
      if options.lock != nil {
        throw .badRequest(
          "If-Lock is supported only on writes of keys and leases; the request had no effect")
      }
      if hasIdempotencyKey {
        throw .badRequest("this route does not support Idempotency-Key; the request had no effect")
      }
    }
  }
}
