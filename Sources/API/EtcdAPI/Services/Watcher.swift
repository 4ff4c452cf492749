internal import ClientProtocol
internal import ClientServices

/// One watch of a stream. It asks the node for more when the client has taken what there was; what
/// it misses meanwhile is read from history.
final class Watcher {
  private let id: Int64
  private let request: WatchCreateRequest
  private weak var stream: WatchStream?
  private var query: WatchQuery
  private var subscription: WatchSubscription
  /// Room for the events that it is about to send.
  private var share: EventWindow.Share?
  private var isCreated = false
  /// Encoded events of a revision whose others are still to come.
  private var begun: [[UInt8]] = []

  init(_ id: Int64, _ request: WatchCreateRequest, _ query: WatchQuery, on stream: WatchStream) {
    self.id = id
    self.request = request
    self.stream = stream
    self.query = query
    subscription = Self.subscribe(query, on: stream)
  }

  private static func subscribe(_ query: WatchQuery, on stream: WatchStream) -> WatchSubscription {
    // A client that wants to be sent elsewhere says `hasleader`, which its connection enforces.
    WatchSubscription(.watch(query), .init(waitsForLeader: true), in: stream.context.request)
  }

  func pull() { subscription.next(receive) }

  func requestProgress() { subscription.requestProgress() }

  func cancel() {
    subscription.cancel()
    guard let stream else { return }
    close(WatchResponse(header: stream.context.header, id: id), on: stream)
  }

  private func receive(_ news: News) {
    guard let stream else { return }
    guard case .reply(let reply) = news else {
      if case .end(let error) = news { end(error, on: stream) }
      return
    }
    var response = WatchResponse(header: stream.context.header(of: reply), id: id)
    switch reply.body {
    case .watching where isCreated: pull()
    case .watching(let revision):
      (isCreated, response.isCreated) = (true, true)
      if request.start == 0 { response.header.revision = revision }
      send(response, on: stream)
      stream.didCreate(id)
    case .changes(let revisions):
      if hasRoom(for: revisions, on: stream) { tell(revisions, response, on: stream) }
    case .progress(let revision):
      response.header.revision = revision
      let isAnswer = stream.told(id, upTo: revision)
      guard !isAnswer, request.wantsProgress, Int64(clamping: revision.number) >= request.start
      else { return pull() }
      send(response, on: stream)
    case let body:
      subscription.cancel()
      end(body.failure, on: stream)
    }
  }

  private func send(_ response: WatchResponse, on stream: WatchStream) {
    stream.send(response) { [weak self] in self?.pull() }
  }

  private func end(_ error: ClientError?, on stream: WatchStream) {
    // These concern every watch of the stream, and the client recovers by opening another.
    guard let error, ![.stopping, .starting, .timeout, .unauthenticated].contains(error.code) else {
      return stream.output.end(error.map(Status.init) ?? .stopped)
    }
    var response = WatchResponse(header: stream.context.header, id: id)
    if error.code == .compacted {
      let next = Revision(UInt64(max(0, request.start)) + 1)
      response.compacted = max(stream.context.node.oldestRevision, next)
      response.header.revision = nil
    } else {
      response.reason = Status(error).cancelReason
      guard isCreated else {
        stream.reject(response.reason)
        return stream.forget(id)
      }
    }
    close(response, on: stream)
  }

  private func close(_ cancellation: WatchResponse, on stream: WatchStream) {
    if !isCreated {
      stream.send(WatchResponse(header: stream.context.header, id: id, isCreated: true))
    }
    if let share = share.take() { stream.window.release(share) }
    var response = cancellation
    response.isCancelled = true
    stream.send(response)
    stream.forget(id)
  }

  // MARK: Events

  /// Without room the events are dropped, and read again when there is.
  private func hasRoom(for revisions: [RevisionEvents], on stream: WatchStream) -> Bool {
    guard share == nil, let first = revisions.first else { return true }
    let bytes = revisions.reduce(0) { $0 + $1.size }
    guard bytes > Limits.smallEventBytes || revisions.last?.isPart == true else { return true }
    share = stream.window.take(bytes)
    guard share == nil else { return true }
    subscription.cancel()
    query.from = first.revision
    let next = EventWindow.Share(bytes: max(bytes, Limits.eventPageBytes))
    share = next
    stream.window.wait(for: next) { [weak self] in self?.resume() }
    return false
  }

  private func resume() {
    guard let stream else { return }
    subscription = Self.subscribe(query, on: stream)
    if stream.isOwingProgress(id) { requestProgress() }
    pull()
  }

  /// A revision is told whole, or in parts that say so to who takes them.
  private func tell(
    _ revisions: [RevisionEvents], _ empty: WatchResponse, on stream: WatchStream
  ) {
    var events: [(revision: Revision, event: KeyEvent)] = []
    for revision in revisions {
      events += revision.events.map { (revision.revision, $0) }
    }
    let isPart = revisions.last?.isPart == true
    if isPart, !request.takesParts {
      begun.append(WatchResponse.encoded(events))
      return pull()
    }
    var response = empty
    swap(&response.earlier, &begun)
    response.header.revision = revisions.last?.revision
    if request.takesParts {
      for part in parts(of: &events) {
        response.events = part
        response.isPart = true
        stream.send(response)
      }
    }
    response.isPart = isPart
    response.events = events
    // Events can be dropped only between revisions, so the rest of one keeps the share.
    share?.isSent = true
    let finished = isPart ? nil : share.take()
    stream.send(response) { [weak self, window = stream.window] in
      if let finished { window.release(finished) }
      self?.pull()
    }
  }

  /// Takes off what is too long for one answer; the rest stays.
  private func parts(
    of events: inout [(revision: Revision, event: KeyEvent)]
  ) -> [[(revision: Revision, event: KeyEvent)]] {
    var parts: [[(revision: Revision, event: KeyEvent)]] = []
    var (start, bytes) = (0, 0)
    for place in events.indices {
      let size = events[place].event.size
      if bytes > 0, bytes + size > Limits.fragmentBytes {
        parts.append(Array(events[start..<place]))
        (start, bytes) = (place, 0)
      }
      bytes += size
    }
    events.removeSubrange(..<start)
    return parts
  }
}
