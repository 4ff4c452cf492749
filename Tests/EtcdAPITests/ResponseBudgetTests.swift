import ClientConnections
import ClientProtocol
import NIOCore
import NIOEmbedded
import NIOPosix
import Testing

@Suite("The budget for unread responses")
struct ResponseBudgetTests {
  private let budget = ResponseBudget(limit: 6400)
  private let accounts = ClientAccounts()

  private func memory(_ user: String) -> ResponseMemory {
    ResponseMemory(budget, accounts[.user(user)])
  }

  @Test("one user can fill the limit, and each further one half of what is left")
  func shares() {
    var counts: [Int] = []
    for user in ["a", "b", "c"] {
      counts.append((0..<100).count { _ in memory(user).tryReserve(100) })
    }
    #expect(counts == [64, 32, 16])
  }

  @Test("a huge response leaves room for another user's, and the total is bounded")
  func huge() {
    #expect(memory("a").tryReserve(1 << 30) && !memory("a").tryReserve(1 << 30))
    #expect((0..<100).count { memory("\($0)").tryReserve(1 << 30) } == 2)
  }

  @Test("a user's responses wait in order, and never behind another user's")
  func queues() {
    let loop = EmbeddedEventLoop()
    var started: [Int] = []
    let all = (0..<8).map { memory($0 < 4 ? "noisy" : "ann") }
    for (index, one) in all.enumerated() { one.reserve(3200, on: loop) { started.append(index) } }
    #expect(started == [0, 1, 4] && !budget.isContended(accounts[.user("bob")]))
    // 5 is canceled while its wakeup is in flight, and 6 while it waits.
    for index in [6, 4, 5] { all[index].release() }
    loop.run()
    #expect(started == [0, 1, 4, 7])
    for one in all { one.release() }
    loop.run()
    #expect(budget.used == 0 && accounts.usage.allSatisfy { $0.bufferedBytes == 0 })
  }

  @Test("contending threads lose neither wakeups nor memory", .timeLimit(.minutes(1)))
  func contention() async throws {
    let group = MultiThreadedEventLoopGroup(numberOfThreads: 3)
    let runs = group.makeIterator().map { loop in loop.flatSubmit { run(on: loop) } }
    for run in runs { try await run.get() }
    try await group.shutdownGracefully()
    #expect(budget.used == 0)
  }

  private func run(on loop: any EventLoop) -> EventLoopFuture<Void> {
    let done = loop.makePromise(of: Void.self)
    for number in 0..<1000 {
      let (first, canceled) = (memory("ann"), memory("ann"))
      first.reserve(3000, on: loop) {
        loop.assumeIsolated().execute {
          first.release()
          canceled.release()
          if number == 999 { done.succeed() }
        }
      }
      canceled.reserve(2000, on: loop) {}
    }
    return done.futureResult
  }
}
