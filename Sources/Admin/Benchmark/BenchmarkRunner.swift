internal import AdminSupport
internal import KeyValueClient
internal import NIOCore
internal import NIOPosix
internal import Synchronization

/// Requests finished so far, for the progress bar.
final class CompletedRequestCounter: Sendable {
  private let count = Atomic<Int>(0)
  func add() { count.wrappingAdd(1, ordering: .relaxed) }
  var value: Int { count.load(ordering: .relaxed) }
}

/// Runs a benchmark plan on dedicated event loops.
package enum BenchmarkRunner {
  /// Returns when the plan is done or interrupted.
  package static func run(_ plan: BenchmarkPlan, threads: Int) async throws -> BenchmarkStatistics {
    let group = MultiThreadedEventLoopGroup(numberOfThreads: threads)
    let counter = CompletedRequestCounter()
    let idle = try await openIdle(plan, on: group)
    let futures = (0..<threads).map { number in
      let loop = group.next()
      let promise = loop.makePromise(of: BenchmarkStatistics.self)
      let share = plan.share(number, of: threads)
      loop.execute {
        let requests = BenchmarkRequestGenerator(
          share, seed: .random(in: .min ... .max), first: number, stride: threads)
        BenchmarkLoadGenerator(share, requests, on: loop, counter: counter, promise: promise).run()
      }
      return promise.futureResult
    }
    let pauseDetector = SystemPauseDetector()
    let watcher = Task { await reportProgress(plan, counter) }
    var total = BenchmarkStatistics()
    for future in futures { total.merge(try await future.get()) }
    total.attributePauses(to: pauseDetector.stop())
    watcher.cancel()
    await watcher.value
    for connection in idle { connection.close() }
    try await group.shutdownGracefully()
    return total
  }

  // Opens 100 connections at a time to avoid overflowing the server's listen backlog.
  private static func openIdle(
    _ plan: BenchmarkPlan, on group: MultiThreadedEventLoopGroup
  ) async throws -> [Connection] {
    var open: [Connection] = []
    while open.count < plan.idleConnections, !plan.monitor.isInterrupted {
      let wanted = min(100, plan.idleConnections - open.count)
      let opening = (0..<wanted).map { number in
        let endpoint = plan.endpoints[(open.count + number) % plan.endpoints.count]
        return Connection.open(
          endpoint, on: group, timeout: .seconds(5), encryption: plan.encryption)
      }
      for connection in opening { open.append(try await connection.get()) }
    }
    return open
  }

  private static func reportProgress(_ plan: BenchmarkPlan, _ counter: CompletedRequestCounter)
    async
  {
    let start = ContinuousClock.now
    while !Task.isCancelled {
      let elapsed = ContinuousClock.now - start
      let done = counter.value
      let fraction =
        switch plan.length {
        case .requests(let count): Double(done) / Double(max(1, count))
        case .time(let duration): elapsed / duration
        }
      let rate = Double(done) / max(0.001, elapsed / .seconds(1))
      plan.monitor.update(
        share: fraction,
        "\(NumberFormat.grouped(done)) requests  \(NumberFormat.grouped(Int(rate)))/s")
      try? await Task.sleep(for: .milliseconds(100))
    }
    plan.monitor.clear()
  }
}
