import ClientProtocol
import Glibc
import NIOCore
import NIOEmbedded
import NIOPosix
import RaftTypes
import Testing

@testable import QuoinServer

@Suite("Queries of the replica thread")
struct NodeQueryTests {
  private typealias Outcome = Result<Int, ClientError>

  private final class RecordingPort: ClientCallPort, ClientReplyReceiver {
    let header = ReplyHeader(node: NodeID(1), term: .zero, index: .zero, revision: Revision(1))
    let leader: NodeID? = nil
    var callers: [Caller?] = []
    var replies: [UInt64] = []

    func submit(_ call: ClientCall, from receiver: any ClientReplyReceiver, tag: UInt64) {
      callers.append(call.caller)
      receiver.deliver(ClientReply(header: header, body: .progress(header.revision)), tag: tag)
    }

    func deliver(_ reply: ClientReply, tag: UInt64) { replies.append(tag) }
  }

  @Test("requests that arrive during a fetch share the next one")
  func coalescing() throws {
    var (fetches, results) = ([(Outcome) -> Void](), [Outcome]())
    let query = QueryCoalescer<Int>(on: EmbeddedEventLoop()) { fetches.append($0) }
    for _ in 0..<3 { query.request { results.append($0) } }
    for value in 1...2 {
      try #require(fetches.count == 1)
      let finish = fetches.removeFirst()
      finish(.success(value))
    }
    #expect(fetches.isEmpty && results == [.success(1), .success(2), .success(2)])
  }

  @Test("requests fail while a fetch is overdue, and none gets its late result")
  func timeout() throws {
    let loop = EmbeddedEventLoop()
    var (fetches, results) = ([(Outcome) -> Void](), [Outcome]())
    let query = QueryCoalescer<Int>(on: loop, timeout: .seconds(3)) { fetches.append($0) }
    for _ in 0..<2 { query.request { results.append($0) } }
    loop.advanceTime(by: .seconds(3))
    query.request { results.append($0) }
    #expect(results == Array(repeating: .failure(.nodeUnresponsive), count: 3))
    try #require(fetches.count == 1)
    results = []
    fetches[0](.success(1))
    query.request { results.append($0) }
    fetches.last?(.success(2))
    #expect(results == [.success(2)])
  }

  @Test("a fetch that completes after a stall of the loop does not time out afterwards")
  func stalledLoop() async throws {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let second = try await loop.flatSubmit {
      let query = QueryCoalescer<Int>(on: loop, timeout: .milliseconds(5)) { finish in
        loop.assumeIsolated().scheduleTask(in: .milliseconds(1)) { finish(.success(1)) }
      }
      let result = loop.makePromise(of: Outcome.self)
      query.request { _ in }
      loop.assumeIsolated().scheduleTask(in: .milliseconds(10)) {
        query.request { result.succeed($0) }
      }
      // All three timers are now due at once.
      usleep(20_000)
      return result.futureResult
    }.get()
    #expect(second == .success(1))
  }

  @Test("a flood is served by few fetches")
  func flood() {
    let loop = EmbeddedEventLoop()
    var (fetches, results) = (0, 0)
    let query = QueryCoalescer<Int>(on: loop, budget: QueryCPUBudget()) {
      fetches += 1
      $0(.success(0))
    }
    for _ in 0..<10_000 { query.request { _ in results += 1 } }
    loop.advanceTime(by: .seconds(1))
    #expect(results == 10_000 && fetches < 510)
  }

  @Test("one kind of query gets 2 % of the thread")
  func share() {
    var (budget, milliseconds) = (QueryCPUBudget(), 0)
    while budget.nextStart < .uptimeNanoseconds(10_000_000_000) {
      budget.charge(.milliseconds(1), at: budget.nextStart)
      milliseconds += 1
    }
    #expect(190...210 ~= milliseconds)
  }

  @Test("waiting cluster status requests of one caller share a round")
  func clusterStatus() {
    let (loop, port) = (EmbeddedEventLoop(), RecordingPort())
    let batcher = ClusterStatusBatcher(port, on: loop)
    let callers: [Caller?] = [nil, nil, .cluster, nil]
    for (tag, caller) in callers.enumerated() {
      let call = ClientCall(
        .clusterStatus, minIndex: nil, timeoutMilliseconds: 1000, caller: caller)
      batcher.submit(call, from: port, tag: UInt64(tag))
    }
    #expect(port.replies == [0])
    withExtendedLifetime(batcher) { loop.advanceTime(by: ClusterStatusBatcher.interval * 3) }
    #expect(port.replies == [0, 1, 3, 2] && port.callers == [nil, nil, .cluster])
  }
}
