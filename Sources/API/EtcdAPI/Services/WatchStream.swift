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
  /// Pending watch creation requests. They are processed one at a time, because clients match
  /// responses to requests by order.
  private var queued = CircularBuffer<WatchCreateRequest>()
  private var creating: Int64?
  private var isDraining = false
  /// The IDs of the watches that must still report their revision before the stream can respond to
  /// the client's progress request.
  private var awaitingProgress: Set<Int64> = []
  private var progress: Revision?
  private var isProgressRequestQueued = false

  init(_ context: EtcdCallContext, _ output: any RPCResponseSink) {
    self.context = context
    self.output = output
    budget = WatchMemoryBudget(context, output)
  }

  func receive(_ message: Bytes) {
    do throws(GRPCStatus) {
      switch try WatchRequest(message).action {
      case .none: break
      case .create(let request):
        guard queued.count < Limits.queuedWatches else { throw .tooManyRequests }
        queued.append(request)
        createQueued()
      case .cancel(let id): cancel(id)
      case .progress: requestProgress()
      }
    } catch {
      output.end(error)
    }
  }

  /// Watches continue after the client half-closes the stream.
  func inputEnded() {}

  func send(_ response: WatchResponse, onSent: (() -> Void)? = nil) {
    output.send(response.message, onSent: onSent)
  }

  /// Starts the next queued watch creation. Called after responding to the create request for watch
  /// `id`.
  func didCreate(_ id: Int64) {
    guard creating == id else { return }
    creating = nil
    createQueued()
  }

  /// Responds to a create request that fails.
  func reject(_ reason: String) {
    send(
      WatchResponse(
        header: context.header, id: -1, isCreated: true, isCancelled: true, reason: reason))
  }

  func removeWatcher(_ id: Int64) {
    watchers[id] = nil
    didCreate(id)
    if awaitingProgress.remove(id) != nil { sendProgressIfReady() }
  }

  private func createQueued() {
    guard !isDraining else { return }
    isDraining = true
    while creating == nil, !context.request.isEnded, let request = queued.popFirst() {
      create(request)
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
    if request.isCancelled { watcher.cancel() } else { watcher.pull() }
  }

  private func cancel(_ id: Int64) {
    guard let watcher = watchers[id] else {
      // A client that assigns its own watch IDs may cancel a watch whose create request is still
      // queued.
      if id != 0, let index = queued.firstIndex(where: { $0.id == id }) {
        queued[index].isCancelled = true
      }
      return
    }
    watcher.cancel()
  }

  // MARK: Progress

  /// Handles a progress request. The response is a revision up to which every watch on the stream
  /// has sent all events.
  private func requestProgress() {
    guard awaitingProgress.isEmpty else {
      isProgressRequestQueued = true
      return
    }
    guard !watchers.isEmpty else { return }
    progress = nil
    awaitingProgress = Set(watchers.keys)
    for watcher in Array(watchers.values) { watcher.requestProgress() }
  }

  func isAwaitingProgress(_ id: Int64) -> Bool { awaitingProgress.contains(id) }

  /// Records that a watch has sent all events up to `revision`.
  /// - Returns: Whether a progress request was waiting for this watch.
  func recordProgress(_ id: Int64, upTo revision: Revision) -> Bool {
    guard awaitingProgress.remove(id) != nil else { return false }
    progress = min(progress ?? revision, revision)
    sendProgressIfReady()
    return true
  }

  private func sendProgressIfReady() {
    guard awaitingProgress.isEmpty, let progress else { return }
    self.progress = nil
    var header = context.header
    header.revision = progress
    send(WatchResponse(header: header, id: -1))
    if isProgressRequestQueued {
      isProgressRequestQueued = false
      requestProgress()
    }
  }
}
