internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

/// What a client makes its request depend on, beside the conditions of its key. Few have any of it,
/// so it stands apart: every copy of a request's fields would carry the room.
final class Reservations {
  /// `Idempotency-Key`: the name under which a write is done once.
  var name: Bytes?
  /// `If-Lock: name@token`
  var lock: LockGuard?
  /// `Last-Event-ID`: the revision that a browser saw last.
  var lastEvent: Revision?
}

extension Request {
  /// Refuses what the route does not heed: a client relies on it. Only that a read is done once
  /// needs no care.
  func checkReservations(for question: Route.Question?) throws(ClientError) {
    guard let reservations = fields.reservations else { return }
    let isNamed = reservations.name != nil && route.method != .get
    switch question {
    case .write: return
    case .run where reservations.lock == nil: return
    case .ask, .wait, .follow, .run, nil:
      if reservations.lock != nil {
        throw .badRequest(
          "If-Lock is supported only on writes of keys and leases; the request had no effect")
      }
      if isNamed {
        throw .badRequest("this route does not support Idempotency-Key; the request had no effect")
      }
    }
  }
}
