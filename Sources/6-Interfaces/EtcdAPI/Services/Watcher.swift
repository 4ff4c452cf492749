internal import ClientProtocol
internal import ClientServices

/// One watch of a stream. It asks the node for more when the client has taken what there was; what
/// it misses meanwhile is read from history.
final class Watcher {
  private let id: Int64
  private let request: WatchCreateRequest
  private weak var stream: WatchStream?
  private let subscription: WatchSubscription
  private var isCreated = false
  /// Encoded events of a revision whose others are still to come.
  private var begun: [[UInt8]] = []

  init(_ id: Int64, _ request: WatchCreateRequest, _ query: WatchQuery, on stream: WatchStream) {
    self.id = id
    self.request = request
    self.stream = stream
    // A client that wants to be sent elsewhere says `hasleader`, which its connection enforces.
    subscription = WatchSubscription(
      .watch(query), .init(waitsForLeader: true), in: stream.context.request)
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
    case .watching(let revision):
      (isCreated, response.isCreated) = (true, true)
      if request.start == 0 { response.header.revision = revision }
      send(response, on: stream)
      stream.didCreate(id)
    case .changes(let revisions): tell(revisions, response, on: stream)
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
    guard let error, ![.stopping, .starting, .unauthenticated].contains(error.code) else {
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
    var response = cancellation
    response.isCancelled = true
    stream.send(response)
    stream.forget(id)
  }

  // MARK: Events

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
    send(response, on: stream)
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

extension KeyEvent {
  var size: Int {
    let previous = previous.map { $0.key.count + $0.value.count } ?? 0
    switch kind {
    case .put(let item): return previous + item.key.count + item.value.count
    case .delete(let key): return previous + key.count
    }
  }
}
