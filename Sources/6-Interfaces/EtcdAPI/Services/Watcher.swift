internal import ClientProtocol

/// One watch of a stream. It asks the node for more when the client has taken what there was; what
/// it misses meanwhile is read from history.
final class Watcher: Subscriber {
  private let id: Int64
  private let request: WatchCreateRequest
  private weak var stream: WatchStream?
  private var subscription: (any Subscription)?
  private var hasBegun = false
  /// Events of a revision whose others are still to come.
  private var begun: [(revision: Revision, event: KeyEvent)] = []

  init(_ id: Int64, _ request: WatchCreateRequest, on stream: WatchStream) {
    self.id = id
    self.request = request
    self.stream = stream
  }

  func begin(_ query: WatchQuery) {
    guard let questions = stream?.questions else { return }
    let call = ClientCall(
      .watch(query), timeoutMilliseconds: .max, caller: questions.caller)
    subscription = questions.port.subscribe(call, for: self)
    subscription?.next()
  }

  func askProgress() { subscription?.askProgress() }

  func stop() {
    subscription?.cancel()
    subscription = nil
  }

  func hear(_ news: News) {
    guard let stream, subscription != nil else { return }
    switch news {
    case .reply(let reply):
      var response = WatchResponse(header: stream.questions.header(of: reply), id: id)
      switch reply.body {
      case .watching(let revision):
        hasBegun = true
        response.isCreated = true
        if request.start == 0 { response.header.revision = revision }
        send(response, on: stream)
      case .changes(let revisions): tell(revisions, response, on: stream)
      case .progress(let revision):
        response.header.revision = revision
        let isAnswer = stream.told(id, upTo: revision)
        guard !isAnswer, request.wantsProgress, Int64(clamping: revision.number) >= request.start
        else { return subscription?.next() ?? () }
        send(response, on: stream)
      case let body: stream.end(body.failure)
      }
    case .end(let error): end(error, on: stream)
    }
  }

  private func send(_ response: WatchResponse, on stream: WatchStream) {
    stream.send(response) { [weak self] in self?.subscription?.next() }
  }

  private func end(_ error: ClientError?, on stream: WatchStream) {
    subscription = nil
    guard let error, error.code == .compacted else {
      return stream.end(error.map { Status($0) } ?? .stopped)
    }
    var response = WatchResponse(header: stream.questions.header, id: id)
    if !hasBegun {
      response.isCreated = true
      stream.send(response)
    }
    response.isCreated = false
    response.header.revision = nil
    response.isCancelled = true
    let next = Revision(UInt64(max(0, request.start)) + 1)
    response.compacted = max(stream.questions.port.oldestRevision, next)
    stream.send(response)
    stream.forget(id)
  }

  // MARK: Events

  /// A revision is told whole, or in parts that say so to who takes them.
  private func tell(
    _ revisions: [RevisionEvents], _ empty: WatchResponse, on stream: WatchStream
  ) {
    var events = begun
    begun = []
    for revision in revisions {
      events += revision.events.map { (revision.revision, $0) }
    }
    let isPart = revisions.last?.isPart == true
    if isPart, !request.takesParts {
      begun = events
      return subscription?.next() ?? ()
    }
    var response = empty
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
  fileprivate var size: Int {
    let previous = previous.map { $0.key.count + $0.value.count } ?? 0
    switch kind {
    case .put(let item): return previous + item.key.count + item.value.count
    case .delete(let key): return previous + key.count
    }
  }
}
