internal import BinaryCodec
internal import ClientConnections
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import JSONText

/// Streams one line for an election's current leader and one for each later change.
final class ElectionLeaderStream: StreamingResponseSource {
  private let request: Request
  private let server: HTTPServer
  private let duration: TimeSpan?
  private let renderer: EventStreamRenderer
  private var context: RequestContext?
  private var observer: ElectionObserver?
  private var hasStarted = false
  private lazy var memory = ResponseMemory(server.group.unsentBytes, request.account)

  let endsOnHalfClose = true
  let reservesMemory = true

  init(_ request: Request, on server: HTTPServer, duration: TimeSpan?) {
    (self.request, self.server, self.duration) = (request, server, duration)
    renderer = EventStreamRenderer(request.fields.accepts.prefersEvents ? .events : .ndjson) {
      _, _ in
    }
  }

  func next(for connection: any ResponseChunkReceiver) {
    if context == nil {
      let context = request.newContext(on: server, timeout: duration)
      self.context = context
      context.onEnd(memory.release)
      observer = ElectionObserver(request.queue, .init(duration: duration), in: context)
    }
    memory.release()
    observer?.next { [self] event in
      var size = 0
      if case .changes(let changes) = event {
        size = changes.reduce(0) { $0 + ($1.leader?.value.count ?? 0) } * Limits.jsonExpansion
      }
      memory.reserve(size > server.limits.smallBodyBytes ? size : 0, on: server.loop) {
        connection.receive(self.chunk(of: event))
      }
    }
  }

  func stop() { context?.end() }

  private func chunk(of event: ElectionObserver.Event) -> ResponseChunk {
    switch event {
    case .ended(let error): return renderer.end(error, hasStarted: hasStarted)
    case .changes(let changes):
      let lines = changes.flatMap { change in
        renderer.line(change.revision) { $0.writeLeader(change.leader, of: request.key) }
      }
      return renderer.chunk(lines[...], server.port.header, hasStarted: &hasStarted)
    }
  }
}

extension JSONWriter {
  /// Writes an election's leader. Without one, `value`, `token` and `lease` are null.
  mutating func writeLeader(_ leader: KeyValue?, of name: Bytes) {
    beginObject()
    member("name", data: name)
    if let leader {
      member("value", data: leader.value)
      member("token", leader.createRevision.number)
      member("lease", leader.lease?.number ?? 0)
    } else {
      for member: StaticString in ["value", "token", "lease"] {
        self.name(member)
        null()
      }
    }
    endObject()
  }
}
