internal import ClientProtocol
internal import Determinism
internal import RaftTypes

/// What a watch hears, one after the other, whichever node tells it.
///
/// Invariant: `query.from` is the first revision that was not handed out whole. Another node is
/// asked to go on there.
struct WatchFeed: Sendable {
  enum News: Sendable {
    /// The watch has begun: everything after that revision will come.
    case begun(Revision)
    case changes(RevisionEvents)
    case progress(Revision)
  }

  private let client: KeyValueClient
  private var query: WatchQuery
  /// After so many quiet milliseconds the node says how far everything was told.
  private let progress: UInt64
  private var stream: LineStream?
  private var itinerary: Itinerary
  private var dice = Dice(seed: .random(in: .min ... .max))
  private var failures = 0
  private var outage: Outage
  /// The authorization with which `stream` was requested.
  private var authorization: String?
  private var hasBegun = false
  /// Events of a revision whose other lines are still to come.
  private var part: [KeyEvent] = []

  init(client: KeyValueClient, query: WatchQuery, progress: UInt64 = Limits.watchProgress) {
    self.client = client
    self.progress = progress
    self.query = query
    itinerary = Itinerary(client.configuration.endpoints)
    outage = Outage(client.configuration)
  }

  /// Nil once the task was cancelled.
  mutating func next() async throws(ClientError) -> News? {
    let deadline = ContinuousClock.now + client.configuration.deadline
    while !Task.isCancelled {
      do throws(AttemptFailure) {
        let stream = try await connected()
        if let news = try take(try await line(of: stream)) { return news }
      } catch {
        guard !Task.isCancelled else { return nil }
        try await recover(from: error, deadline)
      }
    }
    return nil
  }

  private mutating func connected() async throws(AttemptFailure) -> LineStream {
    if let stream { return stream }
    var target = RequestTarget("/v1/watch")
    if query.range.end == .single {
      target.add("key", bytes: query.range.start)
    } else {
      target.add(query.range)
    }
    if let from = query.from { target.add("from_revision", from.number) }
    if query.wantsPrevious { target.add("prev", "true") }
    target.add("progress_ms", progress)
    authorization = client.configuration.authorization
    let opened = try await client.stream(target.text, at: itinerary.current)
    stream = opened
    part = []
    return opened
  }

  private func line(of stream: LineStream) async throws(AttemptFailure) -> WatchLine {
    do throws(ExchangeFailure) {
      guard let line = try await stream.next() else {
        throw .lost("the server closed the watch stream unexpectedly")
      }
      do throws(ReplyFault) { return try ReplyReader.watchLine(line) } catch {
        throw .lost("\(error)")
      }
    } catch {
      throw AttemptFailure(error, at: itinerary.current)
    }
  }

  private mutating func take(_ line: WatchLine) throws(AttemptFailure) -> News? {
    switch line {
    // A stream that begins and then fails every time is still an outage.
    case .watching, .end: break
    case .progress, .events:
      failures = 0
      outage.end()
    }
    switch line {
    case .watching(let revision):
      if query.from == nil { query.from = revision.next }
      guard !hasBegun else { return nil }
      hasBegun = true
      return .begun(revision)
    case .progress(let revision):
      query.from = Swift.max(query.from ?? revision.next, revision.next)
      return .progress(revision)
    case .events(let events):
      part += events.events
      guard !events.isPart else {
        guard part.count <= Limits.revisionEvents else {
          throw AttemptFailure(.replyTooLarge, at: itinerary.current)
        }
        return nil
      }
      defer { part = [] }
      query.from = events.revision.next
      return .changes(RevisionEvents(revision: events.revision, events: part))
    case .end(let error): throw AttemptFailure(ended: error)
    }
  }

  /// Goes to the next node after a pause, or throws what no other node would answer otherwise.
  private mutating func recover(
    from failure: AttemptFailure, _ deadline: ContinuousClock.Instant
  ) async throws(ClientError) {
    stream = nil
    let last = failure.error
    if client.configuration.reloadsCredentials(after: last, used: authorization) { return }
    failures += 1
    let isLasting = !last.retryable && last.outcome == .notApplied || last.code == .tooLarge
    guard !isLasting, hasBegun || .now < deadline, !outage.record(failure, at: .now) else {
      let error = isLasting ? last : outage.cause(of: failure).error
      throw ClientError(
        error.code, error.message, outcome: .notApplied, retryable: error.retryable,
        leader: error.leader, cause: error.cause)
    }
    itinerary.advance(hint: nil)
    // The first other node is asked at once: where one has failed, the next one serves.
    guard failures > 1 else { return }
    let pause = client.configuration.backoff.wait(before: failures, floor: nil, &dice)
    try? await Task.sleep(for: pause)
  }
}

extension KeyValueClient {
  func stream(
    _ target: String, at endpoint: Endpoint
  ) async throws(AttemptFailure) -> LineStream {
    try await LineStream.open(
      target, at: endpoint, on: group, connectTimeout: configuration.connectTimeout,
      patience: Limits.watchSilence, encryption: encryption,
      authorization: configuration.authorization)
  }
}
