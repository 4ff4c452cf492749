import ClientConnections
import ClientProtocol
import NIOCore
import NIOEmbedded
import NIOPosix
import Testing

@testable import EtcdAPI

@Suite("Budgets and metrics of several I/O threads")
struct SharedBudgetTests {
  @Test("semaphores that share a capacity are served round-robin, and skip canceled jobs")
  func fairness() {
    let (capacity, loop) = (SemaphoreCapacity(1), EmbeddedEventLoop())
    let semaphores = (0..<2).map { _ in WeightedSemaphore(sharing: capacity, on: loop) }
    let permits = (0..<8).map { _ in WeightedSemaphore.Permit(weight: 1) }
    var started: [Int] = []
    for job in 0..<8 { semaphores[job / 4].acquire(permits[job]) { started.append(job) } }
    for job in [4, 0, 1, 5, 2, 6, 3, 7] { semaphores[job / 4].release(permits[job]) }
    #expect(started == [0, 1, 5, 2, 6, 3, 7] && capacity.used == 0 && !capacity.hasWaiters)
  }

  @Test("contending threads lose neither wakeups nor capacity", .timeLimit(.minutes(1)))
  func contention() async throws {
    let (group, capacity) = (MultiThreadedEventLoopGroup(numberOfThreads: 3), SemaphoreCapacity(5))
    let runs = group.makeIterator().map { loop in loop.flatSubmit { run(on: loop, capacity) } }
    for run in runs { try await run.get() }
    try await group.shutdownGracefully()
    #expect(capacity.used == 0 && !capacity.hasWaiters)
  }

  /// Every other job is canceled when its predecessor ends, which races with its wakeup.
  @Test("a light user's job passes a heavy user's queue, within the reserve")
  func reserve() {
    let (semaphore, accounts) = (WeightedSemaphore(capacity: 640), ClientAccounts())
    var started: [String] = []
    let permits = (Array(repeating: "noisy", count: 100) + ["ann", "ann", "ann", "bob"]).map {
      user in
      let permit = WeightedSemaphore.Permit(weight: 10)
      semaphore.acquire(permit, for: accounts[.user(user)]) { started.append(user) }
      return permit
    }
    #expect(started == Array(repeating: "noisy", count: 64) + ["ann", "ann", "bob"])
    for permit in permits { semaphore.release(permit) }
    #expect(started.count == permits.count && accounts.usage.allSatisfy { $0.bufferedBytes == 0 })
  }

  private func run(on loop: any EventLoop, _ capacity: SemaphoreCapacity) -> EventLoopFuture<Void> {
    let semaphore = WeightedSemaphore(sharing: capacity, on: loop)
    for number in 0..<1000 {
      let permits = [1 + number % 3, 2].map(WeightedSemaphore.Permit.init)
      semaphore.acquire(permits[0]) {
        #expect(loop.inEventLoop && capacity.used <= 5)
        loop.assumeIsolated().execute { for permit in permits { semaphore.release(permit) } }
      }
      semaphore.acquire(permits[1]) {}
    }
    let (all, done) = (WeightedSemaphore.Permit(weight: 5), loop.makePromise(of: Void.self))
    semaphore.acquire(all) {
      semaphore.release(all)
      done.succeed()
    }
    return done.futureResult
  }

  @Test("merged metrics are the sum over the servers")
  func metrics() throws {
    var total = EtcdMetricsSnapshot()
    for client in [JSONGatewayClient(), JSONGatewayClient()] {
      _ = client.post("/kv/put", "{\"key\":<a>}")
      total.merge(client.server.metricsSnapshot)
    }
    let put = try #require(total.statistics.first { $0.method == "Put" })
    #expect(put.started == 2 && put.handled.map(\.count) == [2] && put.latencies.reduce(0, +) == 2)
  }
}
