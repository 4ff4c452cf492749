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
  private var partialBytes = 0
  /// Whether the client has received some fragments of a revision, but not the last.
  private var isMidRevision = false
  private var isClosed = false
  /// Whether the next progress report may be a periodic one from before the client's progress
  /// request, and so cannot serve as its response.
  private var isReportStale = false
  /// All events up to this revision have been sent.
  private(set) var completeRevision = Revision(0)
  /// The latest revision that the client has been sent as this watch's position.
  private(set) var sentRevision = Revision(0)

  init(_ id: Int64, _ request: WatchCreateRequest, _ query: WatchQuery, on stream: WatchStream) {
    self.id = id
    self.request = request
    self.stream = stream
    self.query = query
    subscription = Self.subscribe(query, on: stream, isResumed: false)
  }

  private static func subscribe(_ query: WatchQuery, on stream: WatchStream, isResumed: Bool)
    -> WatchSubscription
  {
    // Keep the watch open while the cluster has no leader. A client that would rather switch to
    // another node sets etcd's `hasleader` metadata, and `GRPCConnection` then fails its stream.
    WatchSubscription(
      .watch(query), .init(waitsForLeader: true, retriesOnOverload: isResumed),
      in: stream.context.request)
  }

  func pull() { subscription.next(receive) }

  func requestProgress() {
    isReportStale = request.wantsProgress
    subscription.requestProgress()
  }

  /// Responds to a progress request for this watch alone. A watch between two fragments is left
  /// out, because the client would take the notification for the last fragment.
  func sendProgress(on stream: WatchStream) {
    guard !isMidRevision else { return }
    var response = WatchResponse(header: stream.context.header, id: id)
    (response.header.revision, sentRevision) = (completeRevision, completeRevision)
    stream.send(response)
  }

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
      if request.start == 0 { (response.header.revision, sentRevision) = (revision, revision) }
      send(response, on: stream)
      stream.didCreate(id)
    case .changes(let revisions): deliver(revisions, response, on: stream)
    case .progress(let revision): report(revision, response, on: stream)
    case let body:
      subscription.cancel()
      end(body.failure, on: stream)
    }
  }

  private func report(_ revision: Revision, _ template: WatchResponse, on stream: WatchStream) {
    completeRevision = revision
    if stream.isAwaitingProgress(id) {
      // Request a newer report if this one may predate the request or is before the watch's start
      // revision, because the client would resume from it.
      if isReportStale || Int64(clamping: revision.next.number) < request.start {
        isReportStale = false
        subscription.requestProgress()
      } else {
        stream.recordProgress(id)
      }
      return pull()
    }
    guard request.wantsProgress, Int64(clamping: revision.number) >= request.start else {
      return pull()
    }
    var response = template
    (response.header.revision, sentRevision) = (revision, revision)
    send(response, on: stream)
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
    guard error.code != .compacted else { return endAsCompacted(on: stream) }
    let reason = GRPCStatus(error).cancelReason
    if error.code == .overloaded { stream.context.output.recordRejection(error.message) }
    guard isCreated else {
      stream.reject(reason)
      return stream.removeWatcher(id)
    }
    close(WatchResponse(header: stream.context.header, id: id, reason: reason), on: stream)
  }

  private func endAsCompacted(on stream: WatchStream) {
    stream.context.fetch(stream.context.node.fetchSummary) { [self] summary in
      var response = WatchResponse(header: stream.context.header, id: id)
      response.compacted = max(summary.oldestRevision, Revision(UInt64(request.start) + 1))
      response.header.revision = nil
      close(response, on: stream)
    }
  }

  private func close(_ cancellation: WatchResponse, on stream: WatchStream) {
    guard !isClosed else { return }
    isClosed = true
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

  /// Reserves memory for the events and for the earlier parts of their revision. Returns false if
  /// not enough is available. All of them are then dropped, and are read again from history once
  /// memory is free.
  private func reserveMemory(for revisions: [RevisionEvents], on stream: WatchStream) -> Bool {
    // A revision cannot pause once a fragment is sent, so its first page reserves for later ones.
    guard !isMidRevision, let first = revisions.first else { return true }
    var bytes = revisions.reduce(partialBytes) { $0 + $1.size }
    if first.isPart, request.allowsFragments { bytes = max(bytes, Limits.eventPageBytes) }
    guard bytes > reservation?.bytes ?? Limits.smallEventBytes else { return true }
    // A watch never waits while it holds memory, because two such watches could deadlock.
    if let insufficient = reservation.take() { stream.budget.release(insufficient) }
    reservation = stream.budget.tryReserve(bytes)
    guard reservation == nil else { return true }
    subscription.cancel()
    (query.from, partialRevision, partialBytes) = (first.revision, [], 0)
    // The revision's full size is unknown. Doubling the reservation keeps the total rereading
    // linear.
    if first.isPart, !request.allowsFragments { bytes *= 2 }
    let next = WatchMemoryBudget.Reservation(
      bytes: max(bytes, Limits.eventPageBytes), in: stream.budget)
    reservation = next
    stream.budget.wait(for: next) { [weak self] in self?.resume() }
    return false
  }

  private func resume() {
    guard let stream else { return }
    subscription = Self.subscribe(query, on: stream, isResumed: true)
    if stream.isAwaitingProgress(id) { requestProgress() }
    pull()
  }

  /// Sends each revision in a single response, or in fragments if the client allows them.
  private func deliver(_ page: [RevisionEvents], _ template: WatchResponse, on stream: WatchStream)
  {
    guard reserveMemory(for: page, on: stream) else { return }
    var response = template
    response.revisions = page
    // Send the complete revisions now, and hold back a partial last one. Pages of large
    // transactions rarely end on a revision boundary, so they would otherwise merge into one huge
    // response.
    let rest = page.count > 1 && page.last?.isPart == true ? response.revisions.popLast() : nil
    guard let last = response.revisions.last else { return pull() }
    if last.isPart, !request.allowsFragments {
      partialRevision.append(WatchResponse.encoded(last))
      partialBytes += last.size
      return pull()
    }
    (response.encodedEvents, partialRevision, partialBytes) = (partialRevision, [], 0)
    (response.header.revision, sentRevision) = (last.revision, last.revision)
    if request.allowsFragments { sendLeadingFragments(of: &response, on: stream) }
    (response.isFragment, isMidRevision) = (last.isPart, last.isPart)
    if !last.isPart { completeRevision = last.revision }
    // The response owns the reservation until it is written, even if the watch is canceled.
    let held = reservation.take()
    held?.isSent = true
    stream.send(response) { [weak self, budget = stream.budget] in
      let watcher = self?.isClosed == false ? self : nil
      if let held {
        budget.didWrite(held)
        if let watcher, watcher.isMidRevision {
          watcher.reservation = held
        } else {
          budget.release(held)
        }
      }
      guard let watcher, let stream = watcher.stream, !stream.context.request.isEnded else {
        return
      }
      if let rest { watcher.deliver([rest], template, on: stream) } else { watcher.pull() }
    }
  }

  /// Sends the full-sized fragments of `response`, and leaves the final one in it.
  private func sendLeadingFragments(of response: inout WatchResponse, on stream: WatchStream) {
    let revisions = response.revisions
    (response.revisions, response.isFragment) = ([], true)
    var bytes = 0
    for revision in revisions {
      var unsent = revision.events[...]
      for (index, event) in revision.events.enumerated() {
        if bytes > 0, bytes + event.size > Limits.fragmentBytes {
          let events = Array(unsent[..<index])
          response.revisions.append(RevisionEvents(revision: revision.revision, events: events))
          stream.send(response)
          (response.revisions, unsent, bytes) = ([], unsent[index...], 0)
        }
        bytes += event.size
      }
      response.revisions.append(RevisionEvents(revision: revision.revision, events: Array(unsent)))
    }
  }
}
