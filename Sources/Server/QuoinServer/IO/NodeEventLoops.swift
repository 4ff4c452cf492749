import CProcess
import Glibc
import HTTPAPI
import NIOCore
import NIOPosix

/// A node's event loops, each on a thread of its own (decision 77).
final class NodeEventLoops: Sendable {
  /// Runs Raft, the store, the peer connections and the addresses.
  let replica: any EventLoop
  /// Owns the client listeners, so that a busy I/O thread cannot delay closing them.
  let acceptor: any EventLoop
  /// Own the client connections.
  let io: [any EventLoop]
  /// In the order of shutdown: a loop stops before those that it sends work to.
  private let groups: [MultiThreadedEventLoopGroup]
  private let replicaMonitor = EventLoopMonitor()
  private let ioMonitors: [EventLoopMonitor]

  init(ioThreads: Int) {
    ioMonitors = (0..<ioThreads).map { _ in EventLoopMonitor() }
    groups =
      [MultiThreadedEventLoopGroup(numberOfThreads: 1)]
      + (ioMonitors + [replicaMonitor]).map {
        MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: $0)
      }
    let loops = groups.map { $0.next() }
    (acceptor, io, replica) = (loops[0], Array(loops[1...ioThreads]), loops[ioThreads + 1])
    let names = ["accept"] + (1...ioThreads).map { "io-\($0)" } + ["replica"]
    for (loop, name) in zip(loops, names) { loop.execute { Self.prepareThread(name) } }
  }

  var all: [any EventLoop] { [replica, acceptor] + io }

  func shutDown() async throws {
    for group in groups { try await group.shutdownGracefully() }
  }

  func writeMetrics(to page: inout MetricsPage) {
    page.gauge(
      "quoin_loop_cpu_max_seconds",
      "CPU time of the replica thread's longest iteration since the start.",
      replicaMonitor.longestSeconds)
    page.gauge("quoin_io_threads", "Threads that serve client connections.", Double(io.count))
    page.gauge(
      "quoin_io_cpu_max_seconds", "CPU time of the I/O threads' longest iteration since the start.",
      ioMonitors.map(\.longestSeconds).max() ?? 0)
  }

  private static func prepareThread(_ name: String) {
    process_name_thread(name)
    // These threads perform all socket writes. With SIGPIPE blocked, a peer that disconnects cannot
    // kill the process, regardless of the process's signal handlers.
    var signals = sigset_t()
    sigemptyset(&signals)
    sigaddset(&signals, SIGPIPE)
    pthread_sigmask(SIG_BLOCK, &signals, nil)
  }
}
