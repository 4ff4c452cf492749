internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import NIOCore

/// `etcdserverpb.Watch`: one stream, any number of watches. An error of one cancels only that one.
final class WatchStream: CallHandler {
  let context: CallContext
  let output: any CallOutput
  let window: EventWindow
  private var watchers: [Int64: Watcher] = [:]
  private var nextID: Int64 = 0
  /// Clients match responses to create requests by their order, so one is served at a time.
  private var queued = CircularBuffer<WatchCreateRequest>()
  private var creating: Int64?
  private var isDraining = false
  /// Watches that have not reported their progress since the client asked.
  private var owing: Set<Int64> = []
  private var progress: Revision?
  private var isAskedAgain = false

  init(_ context: CallContext, _ output: any CallOutput) {
    self.context = context
    self.output = output
    window = EventWindow(context, output)
  }

  func receive(_ message: Bytes) {
    do throws(Status) {
      switch try WatchRequest(message).wish {
      case .none: break
      case .create(let request):
        guard queued.count < Limits.queuedWatches else { throw .tooManyRequests }
        queued.append(request)
        createQueued()
      case .cancel(let id): cancel(id)
      case .progress: askProgress()
      }
    } catch {
      output.end(error)
    }
  }

  /// The client goes on listening.
  func inputEnded() {}

  func send(_ response: WatchResponse, taken: (() -> Void)? = nil) {
    output.send(response.message, taken: taken)
  }

  /// The create request of this watch has its response.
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

  /// A watch is over.
  func forget(_ id: Int64) {
    watchers[id] = nil
    didCreate(id)
    if owing.remove(id) != nil { tellProgress() }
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
    do throws(Status) {
      query = try request.query(progress: context.server.settings.progress)
    } catch { return reject(error.cancelReason) }
    if request.span.isEmpty { return reject("mvcc: watcher range is empty") }
    if request.start < 0 { return reject(Status.compacted.message) }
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
    // The client will apply the pending progress response to this watch too.
    if !owing.isEmpty {
      owing.insert(id)
      watcher.requestProgress()
    }
    if request.isCancelled { watcher.cancel() } else { watcher.pull() }
  }

  private func cancel(_ id: Int64) {
    guard let watcher = watchers[id] else {
      // A client that chooses its IDs may cancel before the watch is created.
      if id != 0, let index = queued.firstIndex(where: { $0.id == id }) {
        queued[index].isCancelled = true
      }
      return
    }
    watcher.cancel()
  }

  // MARK: Progress

  /// The client wants to know a revision up to which everything was sent, of all watches together.
  private func askProgress() {
    guard owing.isEmpty else {
      isAskedAgain = true
      return
    }
    guard !watchers.isEmpty else { return }
    progress = nil
    owing = Set(watchers.keys)
    for watcher in Array(watchers.values) { watcher.requestProgress() }
  }

  func isOwingProgress(_ id: Int64) -> Bool { owing.contains(id) }

  /// A watch has sent everything up to there.
  /// - Returns: whether the client had asked.
  func told(_ id: Int64, upTo revision: Revision) -> Bool {
    guard owing.remove(id) != nil else { return false }
    progress = min(progress ?? revision, revision)
    tellProgress()
    return true
  }

  private func tellProgress() {
    guard owing.isEmpty, let progress else { return }
    self.progress = nil
    var header = context.header
    header.revision = progress
    send(WatchResponse(header: header, id: -1))
    if isAskedAgain {
      isAskedAgain = false
      askProgress()
    }
  }
}
