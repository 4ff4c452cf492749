internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import RaftTypes

/// A duration that a request gave without a unit. It means milliseconds below feature level 7, and
/// is rejected from then on, because kvctl and etcd read such a number as seconds.
struct BareDuration {
  private let field: String
  private let number: UInt64

  /// Nil if `text` has a unit, or is zero, which is the same in every unit.
  init?(_ field: String, _ text: DurationText) {
    guard text.unit == nil, let number = text.integer, number > 0 else { return nil }
    (self.field, self.number) = (field, number)
  }

  var rejection: ClientError {
    .badRequest(
      """
      \(field) \(number) has no unit, and could mean seconds or milliseconds; write \(number)s or \
      \(number)ms, or upgrade kvctl or the Swift client if one of 0.4.0 sent this
      """)
  }

  /// Throws if the cluster's feature level requires a unit. Otherwise records the client, which an
  /// upgrade would break.
  func admit(in request: Request, on server: HTTPServer) throws(ClientError) {
    // Read the replay state before the feature level, which is final only after the log is applied.
    let isStarting = server.services.isReplayingLog || server.port.header.index == .zero
    guard server.group.level < .durationUnits else { throw rejection }
    guard !isStarting else { throw .replayingLog }
    server.port.recordUnitlessDuration(from: request.client.origin(request.account))
  }
}
