internal import ClientProtocol
internal import ClientServices

/// One watch on a stream. Pulls more events from the node only after the client has received the
/// previous ones; events missed in the meantime are read from history.
final class Watcher {
  private let id: Int64
  private let request: WatchCreateRequest
  private weak var stream: WatchStream?
  private var query: WatchQuery
  private var subscription: WatchSubscription
  /// The memory reserved for the events about to be sent.
  private var reservation: WatchMemoryBudget.Reservation?
  private var isCreated = false
  /// The encoded events of a revision that has not been received in full.
  private var partialRevision: [[UInt8]] = []

  init(_ id: Int64, _ request: WatchCreateRequest, _ query: WatchQuery, on stream: WatchStream) {
    self.id = id
    self.request = request
    self.stream = stream
    self.query = query
    subscription = Self.subscribe(query, on: stream)
  }

  private static func subscribe(_ query: WatchQuery, on stream: WatchStream) -> WatchSubscription {
    // Keep the watch open while the cluster has no leader. A client that would rather switch to
    // another node sets etcd's `hasleader` metadata, and `GRPCConnection` then fails its stream.
    WatchSubscription(.watch(query), .init(waitsForLeader: true), in: stream.context.request)
  }

  func pull() { subscription.next(receive) }

  func requestProgress() { subscription.requestProgress() }

  func cancel() {
    subscription.cancel()
    guard let stream else { return }
    close(WatchResponse(header: stream.context.header, id: id), on: stream)
  }

  private func receive(_ update: WatchUpdate) {
    guard let stream else { return }
    guard case .reply(let reply) = update else {
      if case .end(let error) = update { end(error, on: stream) }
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
      if reserveMemory(for: revisions, on: stream) { sendEvents(revisions, response, on: stream) }
    case .progress(let revision):
      response.header.revision = revision
      let isResponse = stream.recordProgress(id, upTo: revision)
      guard !isResponse, request.wantsProgress, Int64(clamping: revision.number) >= request.start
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
    // These errors affect every watch on the stream, and the client recovers by opening a new
    // stream.
    guard let error, ![.stopping, .starting, .timeout, .unauthenticated].contains(error.code) else {
      return stream.output.end(error.map(GRPCStatus.init) ?? .stopped)
    }
    var response = WatchResponse(header: stream.context.header, id: id)
    if error.code == .compacted {
      let next = Revision(UInt64(max(0, request.start)) + 1)
      response.compacted = max(stream.context.node.oldestRevision, next)
      response.header.revision = nil
    } else {
      response.reason = GRPCStatus(error).cancelReason
      guard isCreated else {
        stream.reject(response.reason)
        return stream.removeWatcher(id)
      }
    }
    close(response, on: stream)
  }

  private func close(_ cancellation: WatchResponse, on stream: WatchStream) {
    if !isCreated {
      stream.send(WatchResponse(header: stream.context.header, id: id, isCreated: true))
    }
    if let reservation = reservation.take() { stream.budget.release(reservation) }
    var response = cancellation
    response.isCancelled = true
    stream.send(response)
    stream.removeWatcher(id)
  }

  // MARK: Events

  /// Reserves memory for sending the events. Returns false if not enough is available. The events
  /// are then dropped, and are read again from history once memory is free.
  private func reserveMemory(for revisions: [RevisionEvents], on stream: WatchStream) -> Bool {
    guard reservation == nil, let first = revisions.first else { return true }
    let bytes = revisions.reduce(0) { $0 + $1.size }
    guard bytes > Limits.smallEventBytes || revisions.last?.isPart == true else { return true }
    reservation = stream.budget.tryReserve(bytes)
    guard reservation == nil else { return true }
    subscription.cancel()
    query.from = first.revision
    let next = WatchMemoryBudget.Reservation(bytes: max(bytes, Limits.eventPageBytes))
    reservation = next
    stream.budget.wait(for: next) { [weak self] in self?.resume() }
    return false
  }

  private func resume() {
    guard let stream else { return }
    subscription = Self.subscribe(query, on: stream)
    if stream.isAwaitingProgress(id) { requestProgress() }
    pull()
  }

  /// Sends each revision in a single response, or in fragments if the client allows them.
  private func sendEvents(
    _ revisions: [RevisionEvents], _ template: WatchResponse, on stream: WatchStream
  ) {
    var events: [(revision: Revision, event: KeyEvent)] = []
    for revision in revisions {
      events += revision.events.map { (revision.revision, $0) }
    }
    let isPart = revisions.last?.isPart == true
    if isPart, !request.allowsFragments {
      partialRevision.append(WatchResponse.encoded(events))
      return pull()
    }
    var response = template
    swap(&response.encodedEvents, &partialRevision)
    response.header.revision = revisions.last?.revision
    if request.allowsFragments {
      for part in splitFragments(of: &events) {
        response.events = part
        response.isFragment = true
        stream.send(response)
      }
    }
    response.isFragment = isPart
    response.events = events
    // Keep the memory reservation until the last part of a revision is sent, because a watch can
    // pause for memory only between revisions.
    reservation?.isSent = true
    let finished = isPart ? nil : reservation.take()
    stream.send(response) { [weak self, window = stream.budget] in
      if let finished { window.release(finished) }
      self?.pull()
    }
  }

  /// Removes and returns the full-sized fragments of `events`, leaving the final one.
  private func splitFragments(
    of events: inout [(revision: Revision, event: KeyEvent)]
  ) -> [[(revision: Revision, event: KeyEvent)]] {
    var fragments: [[(revision: Revision, event: KeyEvent)]] = []
    var (start, bytes) = (0, 0)
    for index in events.indices {
      let size = events[index].event.size
      if bytes > 0, bytes + size > Limits.fragmentBytes {
        fragments.append(Array(events[start..<index]))
        (start, bytes) = (index, 0)
      }
      bytes += size
    }
    events.removeSubrange(..<start)
    return fragments
  }
}
