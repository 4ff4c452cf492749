internal import BinaryCodec
internal import ClientServices

/// `grpc.health.v1.Health`. The node is serving while it knows a leader, once it has caught up
/// after its start.
enum HealthService {
  private enum State: UInt64 {
    case serving = 1, notServing, unknownService

    var message: [UInt8] {
      var writer = FieldWriter()
      writer.write(1, rawValue)
      return writer.bytes
    }
  }

  private struct Request: RequestMessage {
    /// Empty: the whole server.
    var service = ""

    mutating func take(_ field: FieldReader.Field) throws(Status) {
      if field.number == 1 { service = try field.text() }
    }

    func state(_ context: CallContext) -> State {
      guard service.isEmpty || context.server.statistics.contains(where: { $0.service == service })
      else { return .unknownService }
      return context.node.leader == nil || context.server.services.isRewound
        ? .notServing : .serving
    }
  }

  static func check(
    _ context: CallContext, _ message: Bytes, _ answer: @escaping UnaryCall.Answer
  ) throws(Status) {
    let state = try Request(message).state(context)
    guard state != .unknownService else { throw Status(.notFound, "unknown service") }
    answer(.success(state.message))
  }

  /// The state now, and then each change.
  static func watch(_ context: CallContext, _ message: Bytes) throws(Status) {
    let request = try Request(message)
    func report(after last: State?) {
      let state = request.state(context)
      let next = { context.request.schedule(after: Limits.healthInterval) { report(after: state) } }
      if state == last { next() } else { context.output.send(state.message, taken: next) }
    }
    report(after: nil)
  }
}
