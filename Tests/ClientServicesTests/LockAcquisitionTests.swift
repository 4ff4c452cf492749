import BinaryCodec
import ClientProtocol
import ClientServices
import KeyValueStore
import RaftTypes
import Testing

@Suite("The lock algorithm")
struct LockAcquisitionTests {
  /// Executes the requests of a lock acquisition directly on a store.
  private struct FakeCluster {
    var store = Store()

    init() {
      _ = store.apply(
        Entry(
          position: LogPosition(term: Term(1), index: LogIndex(1)), logTime: .zero,
          payload: .level(.newest)))
    }

    mutating func execute(_ request: ClientRequest) -> ClientReply.Body {
      if case .read(let query, _) = request, let page = try? store.read(query) {
        return .range(page)
      }
      guard case .write(let command) = request else { return .progress(store.revision) }
      return .written(store.apply(command, at: store.appliedIndex.next, time: .zero))
    }

    mutating func run(_ lock: inout LockAcquisition) -> LockAcquisition.NextAction {
      let first = lock.start()
      return run(&lock, from: first)
    }

    /// Advances the acquisition until it is granted, fails or has to wait.
    mutating func run(_ lock: inout LockAcquisition, from first: LockAcquisition.NextAction)
      -> LockAcquisition.NextAction
    {
      var step = first
      while case .submit(let request) = step { step = lock.handle(execute(request)) }
      return step
    }
  }

  private func request(_ slots: Int = 1, key: Bytes? = nil) -> LockAcquisition {
    LockAcquisition(
      LockQueue(Bytes("job".utf8), scope: .direct), slots: slots,
      lease: .new(LeaseID(.random(in: 1..<1 << 53)), timeToLive: 10_000, idempotencyKey: key))
  }

  @Test("locks are granted in FIFO order with increasing tokens")
  func queue() {
    var cluster = FakeCluster()
    var requests = [request(), request(), request()]
    var tokens: [Revision] = []
    var steps = requests.indices.map { cluster.run(&requests[$0]) }
    for index in requests.indices {
      guard case .granted(let grant) = steps[index] else {
        Issue.record("\(index) has no lock: \(steps[index])")
        return
      }
      tokens.append(grant.token)
      for later in requests.indices.dropFirst(index + 1) {
        if case .wait = steps[later] {} else { Issue.record("\(later) does not wait") }
      }
      if let withdrawal = requests[index].withdrawal { _ = cluster.execute(withdrawal) }
      for later in requests.indices.dropFirst(index + 1) {
        let next = requests[later].handle(.progress(.init(1)))
        steps[later] = cluster.run(&requests[later], from: next)
      }
    }
    #expect(tokens == tokens.sorted() && Set(tokens).count == 3)
  }

  @Test("a semaphore admits one holder per slot and rejects a different slot count")
  func slots() {
    var cluster = FakeCluster()
    var requests = [request(2), request(2), request(2), request(3)]
    let steps = requests.indices.map { cluster.run(&requests[$0]) }
    for index in 0...1 {
      if case .granted = steps[index] {} else { Issue.record("\(steps[index])") }
    }
    if case .wait = steps[2] {} else { Issue.record("\(steps[2])") }
    guard case .failed(let error) = steps[3] else {
      Issue.record("\(steps[3])")
      return
    }
    #expect(error.code == .locked)
  }

  @Test("a waiter whose queue entry was removed gets an error, not the lock")
  func lost() {
    var cluster = FakeCluster()
    var (first, second) = (request(), request())
    _ = cluster.run(&first)
    _ = cluster.run(&second)
    if let withdrawal = second.withdrawal { _ = cluster.execute(withdrawal) }
    guard case .failed(let error) = cluster.run(&second, from: second.handle(.progress(.init(1))))
    else {
      Issue.record("it has the lock")
      return
    }
    #expect(error.code == .leaseNotFound && error.retryable)
  }

  @Test("withdrawal removes the queue entry unless the client has retried on another node")
  func idempotentRetry() throws {
    for hasRetried in [false, true] {
      var cluster = FakeCluster()
      var first = request(key: [1])
      var again = first
      let granted = cluster.run(&first)
      if hasRetried { #expect(cluster.run(&again) == granted) }
      _ = cluster.execute(try #require(first.withdrawal))
      #expect(cluster.store.statistics.keys == (hasRetried ? 1 : 0))
    }
  }

  @Test("a lock is not granted if more than a page of other keys hides its holder")
  func hiddenHolder() {
    var cluster = FakeCluster()
    for key in ["job/x/1", "job/x/2", "job/x/3", "job/x/4", "job/x/5", "job/z"] {
      let put = Put(key: Bytes(key.utf8), value: Bytes(repeating: 0, count: 1 << 20))
      _ = cluster.execute(.write(Command(.put(put)).encoded()[...]))
    }
    var lock = request()
    if case .locate = cluster.run(&lock) {} else { Issue.record("it decides from a partial queue") }
  }
}
