internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import NIOCore

/// `etcdserverpb.Watch`: multiplexes any number of watches on one stream. An error in one watch
/// cancels only that watch.
final class WatchStream: RPCMessageHandler {
  let context: EtcdCallContext
  let output: any RPCResponseSink
  let budget: WatchMemoryBudget
  private var watchers: [Int64: Watcher] = [:]
  private var nextID: Int64 = 0
  /// The requests that wait for the creation of a watch. As in etcd, requests take effect in order:
  /// clients match responses to create requests by order, and a later one may concern the watch.
  private var queued = CircularBuffer<WatchRequest.Action>()
  private var creating: Int64?
  private var isDraining = false
  /// The IDs of the watches that must still report their revision before the stream can respond to
  /// the client's progress request.
  private var awaitingProgress: Set<Int64> = []
  /// The rounds of reports that the pending progress request has taken.
  private var progressRounds = 0
  private var isProgressRequestQueued = false

  init(_ context: EtcdCallContext, _ output: any RPCResponseSink) {
    self.context = context
    self.output = output
    budget = WatchMemoryBudget(context, output)
  }

  func receive(_ message: Bytes) {
    do throws(GRPCStatus) {
      guard queued.count < Limits.queuedWatchRequests else { throw .tooManyRequests }
      queued.append(try WatchRequest(message).action)
      if queued.count >= Limits.watchRequestsUntilPause { output.pauseInput() }
      processQueued()
    } catch {
      output.end(error)
    }
  }

  /// Watches continue after the client half-closes the stream.
  func inputEnded() {}

  func send(_ response: WatchResponse, onSent: (() -> Void)? = nil) {
    output.send(response.message, onSent: onSent)
  }

  /// Continues with the queued requests. Called after responding to the create request for watch
  /// `id`.
  func didCreate(_ id: Int64) {
    guard creating == id else { return }
    creating = nil
    processQueued()
  }

  /// Responds to a create request that fails.
  func reject(_ reason: String) {
    send(
      WatchResponse(
        header: context.header, id: -1, isCreated: true, isCancelled: true, reason: reason))
  }

  func removeWatcher(_ id: Int64) {
    watchers[id] = nil
    recordProgress(id)
    didCreate(id)
  }

  private func processQueued() {
    guard !isDraining else { return }
    isDraining = true
    while creating == nil, !context.request.isEnded, let action = queued.popFirst() {
      switch action {
      case .none: break
      case .create(let request): create(request)
      case .cancel(let id): watchers[id]?.cancel()
      case .progress: requestProgress()
      }
      if queued.isEmpty { output.resumeInput() }
    }
    isDraining = false
  }

  private func create(_ request: WatchCreateRequest) {
    let query: WatchQuery
    do throws(GRPCStatus) {
      query = try request.query(progress: context.server.settings.progress)
    } catch { return reject(error.cancelReason) }
    if request.span.isEmpty { return reject("mvcc: watcher range is empty") }
    if request.start < 0 { return reject(GRPCStatus.compacted.message) }
    guard request.id == 0 || watchers[request.id] == nil else {
      return reject("mvcc: duplicate watch ID provided on the WatchStream")
    }
    var id = request.id
    if id == 0 {
      while watchers[nextID] != nil { nextID += 1 }
      id = nextID
      nextID += 1
    }
    let watcher = Watcher(id, request, query, on: self)
    (watchers[id], creating) = (watcher, id)
    // Include the new watch in any pending progress request, because the client applies the
    // progress response to every watch on the stream.
    if !awaitingProgress.isEmpty {
      awaitingProgress.insert(id)
      watcher.requestProgress()
    }
    watcher.pull()
  }

  // MARK: Progress

  /// Handles a progress request. The response is a revision up to which every watch on the stream
  /// has sent all events.
  private func requestProgress() {
    guard awaitingProgress.isEmpty else {
      isProgressRequestQueued = true
      return
    }
    progressRounds = 0
    collectProgress(from: watchers)
  }

  private func collectProgress(from watchers: [Int64: Watcher]) {
    progressRounds += 1
    awaitingProgress = Set(watchers.keys)
    for watcher in watchers.values { watcher.requestProgress() }
  }

  func isAwaitingProgress(_ id: Int64) -> Bool { awaitingProgress.contains(id) }

  /// Records that a watch has reported its revision, or has ended.
  func recordProgress(_ id: Int64) {
    guard awaitingProgress.remove(id) != nil, awaitingProgress.isEmpty else { return }
    // Watches report at different times, so one may have sent events beyond another's report. The
    // client resumes every watch after the response's revision, and would receive them again.
    let newest = watchers.values.lazy.map(\.sentRevision).max() ?? Revision(0)
    let lagging = watchers.filter { $0.value.completeRevision < newest }
    if !lagging.isEmpty, progressRounds < Limits.progressRounds {
      return collectProgress(from: lagging)
    }
    if lagging.isEmpty, let progress = watchers.values.lazy.map(\.completeRevision).min() {
      var header = context.header
      header.revision = progress
      send(WatchResponse(header: header, id: -1))
    } else {
      for watcher in watchers.values { watcher.sendProgress(on: self) }
    }
    if isProgressRequestQueued {
      isProgressRequestQueued = false
      requestProgress()
    }
  }
}
