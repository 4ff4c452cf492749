internal import BinaryCodec
internal import ClientProtocol

/// `etcdserverpb.Watch`: one stream, any number of watches.
final class WatchStream: OpenCall {
  let endsOnlyWithClient = true
  let questions: Questions
  private(set) var output: (any CallOutput)?
  private var watchers: [Int64: Watcher] = [:]
  private var nextID: Int64 = 0
  /// Watches that have not said yet how far they are, since the client asked.
  private var owing: Set<Int64> = []
  private var progress: Revision?
  /// It has asked again meanwhile.
  private var isAskedAgain = false

  init(_ questions: Questions, _ output: any CallOutput) {
    self.questions = questions
    self.output = output
  }

  func hear(_ message: Bytes) {
    do throws(Status) {
      switch try WatchRequest(message).wish {
      case .none: break
      case .create(let request): try create(request)
      case .cancel(let id): cancel(id)
      case .progress: askProgress()
      }
    } catch {
      end(error)
    }
  }

  /// The client goes on listening.
  func inputEnded() {}

  func stop() {
    output = nil
    let all = watchers.values
    watchers = [:]
    for watcher in all { watcher.stop() }
  }

  func end(_ status: Status) {
    let output = output
    stop()
    output?.end(status)
  }

  func send(_ response: WatchResponse, taken: (() -> Void)? = nil) {
    output?.send(response.bytes, taken: taken)
  }

  private func create(_ request: WatchCreateRequest) throws(Status) {
    let query = try request.query()
    if request.span.isEmpty { return refuse("mvcc: watcher range is empty") }
    if request.start < 0 { return refuse(Status.compacted.message) }
    guard request.id == 0 || watchers[request.id] == nil else {
      return refuse("mvcc: duplicate watch ID provided on the WatchStream")
    }
    var id = request.id
    if id == 0 {
      while watchers[nextID] != nil { nextID += 1 }
      id = nextID
      nextID += 1
    }
    let watcher = Watcher(id, request, on: self)
    watchers[id] = watcher
    watcher.begin(query)
  }

  private func refuse(_ reason: String) {
    send(
      WatchResponse(
        header: questions.header, id: -1, isCreated: true, isCancelled: true, reason: reason))
  }

  private func cancel(_ id: Int64) {
    guard let watcher = watchers[id] else { return }
    watcher.stop()
    forget(id)
    send(WatchResponse(header: questions.header, id: id, isCancelled: true))
  }

  /// A watch is over.
  func forget(_ id: Int64) {
    watchers[id] = nil
    if owing.remove(id) != nil { tellProgress() }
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
    for watcher in Array(watchers.values) { watcher.askProgress() }
  }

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
    var header = questions.header
    header.revision = progress
    send(WatchResponse(header: header, id: -1))
    if isAskedAgain {
      isAskedAgain = false
      askProgress()
    }
  }
}
