import BinaryCodec
import ClientProtocol
import ClientServices
import KeyValueStore
import RaftTypes
import Testing

@Suite("The lock algorithm")
struct LockAcquisitionTests {
  /// A store, and the requests that wait for one of its keys.
  private struct Cluster {
    var store = Store()

    init() {
      _ = store.apply(
        Entry(
          position: LogPosition(term: Term(1), index: LogIndex(1)), logTime: .zero,
          payload: .level(.newest)))
    }

    mutating func ask(_ request: ClientRequest) -> ClientReply.Body {
      if case .read(let query, _) = request, let page = try? store.read(query) {
        return .range(page)
      }
      guard case .write(let command) = request else { return .progress(store.revision) }
      return .written(store.apply(command, at: store.appliedIndex.next, time: .zero))
    }

    mutating func run(_ lock: inout LockAcquisition) -> LockAcquisition.Step {
      let first = lock.start()
      return run(&lock, from: first)
    }

    /// Takes a request as far as it comes.
    mutating func run(_ lock: inout LockAcquisition, from first: LockAcquisition.Step)
      -> LockAcquisition.Step
    {
      var step = first
      while case .submit(let request) = step { step = lock.handle(ask(request)) }
      return step
    }
  }

  private func request(_ slots: Int = 1, key: Bytes? = nil) -> LockAcquisition {
    LockAcquisition(
      LockQueue(Bytes("job".utf8), scope: .direct), slots: slots,
      lease: .new(LeaseID(.random(in: 1..<1 << 53)), timeToLive: 10_000, idempotencyKey: key))
  }

  @Test("first come, first served, with tokens that grow")
  func queue() {
    var cluster = Cluster()
    var requests = [request(), request(), request()]
    var tokens: [Revision] = []
    var steps = requests.indices.map { cluster.run(&requests[$0]) }
    for place in requests.indices {
      guard case .granted(let grant) = steps[place] else {
        Issue.record("\(place) has no lock: \(steps[place])")
        return
      }
      tokens.append(grant.token)
      for later in requests.indices.dropFirst(place + 1) {
        if case .wait = steps[later] {} else { Issue.record("\(later) does not wait") }
      }
      if let withdrawal = requests[place].withdrawal { _ = cluster.ask(withdrawal) }
      for later in requests.indices.dropFirst(place + 1) {
        let next = requests[later].handle(.progress(.init(1)))
        steps[later] = cluster.run(&requests[later], from: next)
      }
    }
    #expect(tokens == tokens.sorted() && Set(tokens).count == 3)
  }

  @Test("a semaphore lets in as many as it has slots, and who wants another number is refused")
  func slots() {
    var cluster = Cluster()
    var requests = [request(2), request(2), request(2), request(3)]
    let steps = requests.indices.map { cluster.run(&requests[$0]) }
    for place in 0...1 {
      if case .granted = steps[place] {} else { Issue.record("\(steps[place])") }
    }
    if case .wait = steps[2] {} else { Issue.record("\(steps[2])") }
    guard case .failed(let error) = steps[3] else {
      Issue.record("\(steps[3])")
      return
    }
    #expect(error.code == .locked)
  }

  @Test("who lost its place hears so, and does not get the lock")
  func lost() {
    var cluster = Cluster()
    var (first, second) = (request(), request())
    _ = cluster.run(&first)
    _ = cluster.run(&second)
    if let withdrawal = second.withdrawal { _ = cluster.ask(withdrawal) }
    guard case .failed(let error) = cluster.run(&second, from: second.handle(.progress(.init(1))))
    else {
      Issue.record("it has the lock")
      return
    }
    #expect(error.code == .leaseNotFound && error.retryable)
  }

  @Test("who waits for a semaphore is woken by whichever holder leaves", arguments: 0..<3)
  func anyHolder(leaving: Int) throws {
    var cluster = Cluster()
    var requests = (0..<4).map { _ in request(3) }
    let steps = requests.indices.map { cluster.run(&requests[$0]) }
    guard case .wait(.awaitChange(let query, let after)) = steps[3] else {
      Issue.record("\(steps[3])")
      return
    }
    _ = cluster.ask(try #require(requests[leaving].withdrawal))
    let news = try cluster.store.changes(
      after: WatchPosition(after), WatchQuery(range: query.range))
    #expect(news.revisions.count == 1)
  }

  @Test("a node that gives up takes the place away, unless its client has come again elsewhere")
  func named() throws {
    for hasReturned in [false, true] {
      var cluster = Cluster()
      var first = request(key: [1])
      var again = first
      let granted = cluster.run(&first)
      if hasReturned { #expect(cluster.run(&again) == granted) }
      _ = cluster.ask(try #require(first.withdrawal))
      #expect(cluster.store.statistics.keys == (hasReturned ? 1 : 0))
    }
  }

  @Test("nobody gets a lock whose holder stands behind more than a page of other keys")
  func hiddenHolder() {
    var cluster = Cluster()
    for key in ["job/x/1", "job/x/2", "job/x/3", "job/x/4", "job/x/5", "job/z"] {
      let put = Put(key: Bytes(key.utf8), value: Bytes(repeating: 0, count: 1 << 20))
      _ = cluster.ask(.write(Command(.put(put)).encoded()[...]))
    }
    var lock = request()
    #expect(cluster.run(&lock) == .failed(.queueTooLong))
  }
}
