internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// A watch that reconnects to another node when its stream fails.
///
/// Invariant: `query.from` is the first revision not yet delivered in full. A new stream resumes
/// there.
struct ResumableWatch: Sendable {
  enum Event: Sendable {
    /// The watch is established and will deliver all events after this revision.
    case started(Revision)
    case changes(RevisionEvents)
    case progress(Revision)
  }

  private let client: KeyValueClient
  private var query: WatchQuery
  /// The interval between progress notifications while the watch is idle, in milliseconds.
  private let progress: UInt64
  private var stream: HTTPLineStream?
  private var rotation: EndpointRotation
  private var random = SeededRandom(seed: .random(in: .min ... .max))
  private var failures = 0
  private var outage: OutageTracker
  /// The authorization with which `stream` was requested.
  private var authorization: String?
  private var hasStarted = false
  /// The events received so far for a revision that the server split across several messages.
  private var partialEvents: [KeyEvent] = []

  init(client: KeyValueClient, query: WatchQuery, progress: UInt64 = Limits.watchProgress) {
    self.client = client
    self.progress = progress
    self.query = query
    rotation = EndpointRotation(client.configuration.endpoints)
    outage = OutageTracker(client.configuration)
  }

  /// Returns the next event, reconnecting as needed, or nil once the task is canceled.
  mutating func next() async throws(ClientError) -> Event? {
    let deadline = ContinuousClock.now + client.configuration.deadline
    while !Task.isCancelled {
      do throws(RequestAttemptError) {
        let stream = try await connected()
        if let event = try handle(try await line(of: stream)) { return event }
      } catch {
        guard !Task.isCancelled else { return nil }
        try await recover(from: error, deadline)
      }
    }
    return nil
  }

  private mutating func connected() async throws(RequestAttemptError) -> HTTPLineStream {
    if let stream { return stream }
    var target = URLBuilder("/v1/watch")
    if query.range.end == .single {
      target.add("key", bytes: query.range.start)
    } else {
      target.add(query.range)
    }
    if let from = query.from { target.add("from_revision", from.number) }
    if query.wantsPrevious { target.add("prev", "true") }
    target.add("progress_ms", progress)
    authorization = client.configuration.authorization
    let opened = try await client.stream(target.text, at: rotation.current)
    stream = opened
    partialEvents = []
    return opened
  }

  private func line(of stream: HTTPLineStream) async throws(RequestAttemptError) -> WatchMessage {
    do throws(HTTPTransportError) {
      guard let line = try await stream.next() else {
        throw .lost("the server closed the watch stream unexpectedly")
      }
      do throws(ReplyDecodingError) { return try JSONReplyParser.watchMessage(line) } catch {
        throw .lost("\(error)")
      }
    } catch {
      throw RequestAttemptError(error, at: rotation.current)
    }
  }

  private mutating func handle(_ line: WatchMessage) throws(RequestAttemptError) -> Event? {
    switch line {
    // Only events or progress notifications count as recovery. A watch that is repeatedly created
    // and then fails is still in an outage.
    case .created, .end: break
    case .progress, .events:
      failures = 0
      outage.end()
    }
    switch line {
    case .created(let revision):
      if query.from == nil { query.from = revision.next }
      guard !hasStarted else { return nil }
      hasStarted = true
      return .started(revision)
    case .progress(let revision):
      query.from = Swift.max(query.from ?? revision.next, revision.next)
      return .progress(revision)
    case .events(let events):
      partialEvents += events.events
      guard !events.isPart else {
        guard partialEvents.count <= Limits.revisionEvents else {
          throw RequestAttemptError(.replyTooLarge, at: rotation.current)
        }
        return nil
      }
      defer { partialEvents = [] }
      query.from = events.revision.next
      return .changes(RevisionEvents(revision: events.revision, events: partialEvents))
    case .end(let error): throw RequestAttemptError(streamError: error)
    }
  }

  /// Moves to the next node after a backoff, or throws if retrying cannot help.
  private mutating func recover(
    from failure: RequestAttemptError, _ deadline: ContinuousClock.Instant
  ) async throws(ClientError) {
    stream = nil
    let last = failure.error
    if client.configuration.reloadsCredentials(after: last, used: authorization) { return }
    failures += 1
    let isPermanent = !last.retryable && last.outcome == .notApplied || last.code == .tooLarge
    guard !isPermanent, hasStarted || .now < deadline, !outage.record(failure, at: .now) else {
      let error = isPermanent ? last : outage.cause(of: failure).error
      throw ClientError(
        error.code, error.message, outcome: .notApplied, retryable: error.retryable,
        leader: error.leader, cause: error.cause)
    }
    rotation.advance(hint: nil)
    // The first retry is immediate, because after a single failure the next node usually works.
    guard failures > 1 else { return }
    let pause = client.configuration.backoff.wait(before: failures, floor: nil, &random)
    try? await Task.sleep(for: pause)
  }
}

extension KeyValueClient {
  func stream(
    _ target: String, at endpoint: Endpoint
  ) async throws(RequestAttemptError) -> HTTPLineStream {
    try await HTTPLineStream.open(
      target, at: endpoint, on: group, connectTimeout: configuration.connectTimeout,
      timeout: Limits.watchIdleTimeout, encryption: encryption,
      authorization: configuration.authorization)
  }
}
