internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import Determinism
internal import JSONText

/// A line for the leader of an election, and for each that follows.
final class ElectionResponse: AnswerSource {
  private let request: Request
  private let server: HTTPServer
  private let duration: TimeSpan?
  private let form: LineForm
  private var context: RequestContext?
  private var observer: ElectionObserver?
  private var hasBegun = false

  let endsWithInput = true

  init(_ request: Request, on server: HTTPServer, duration: TimeSpan?) {
    (self.request, self.server, self.duration) = (request, server, duration)
    form = LineForm(request.fields.accepts.prefersEvents ? .events : .lines) { _, _ in }
  }

  func next(for connection: any PieceTaker) {
    if context == nil {
      let context = request.newContext(on: server, timeout: duration)
      self.context = context
      observer = ElectionObserver(request.queue, .init(duration: duration), in: context)
    }
    observer?.next { connection.take(self.piece(of: $0)) }
  }

  func stop() { context?.end() }

  private func piece(of event: ElectionObserver.Event) -> AnswerPiece {
    switch event {
    case .ended(let error): return form.end(error, hasBegun: hasBegun)
    case .changes(let changes):
      let lines = changes.flatMap { change in
        form.line(change.revision) { $0.writeLeader(change.leader, of: request.key) }
      }
      return form.piece(lines[...], server.port.stamp, hasBegun: &hasBegun)
    }
  }
}

extension JSONWriter {
  /// Without a leader the members are null.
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
