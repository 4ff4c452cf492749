internal import ClientProtocol
internal import KeyValueClient
internal import NIOCore
internal import NIOPosix
internal import Synchronization

/// Runs the probes and the status requests concurrently, and feeds a `HostPropertyChecker`.
final class HostObserver: Sendable {
  private let checker: Mutex<HostPropertyChecker>
  private let failure = Mutex<(any Error)?>(nil)
  private let pollers = Mutex<[Task<Void, any Error>]>([])
  private let sweeps = Atomic(0)
  /// One for each probe, because they block.
  private let threads = MultiThreadedEventLoopGroup(numberOfThreads: 2)

  init(_ addresses: [TestAddress], unitLockFiles: [String], client: KeyValueClient) throws {
    let probe = try HolderProbe(addresses, unitLockFiles: unitLockFiles)
    checker = Mutex(HostPropertyChecker(addresses))
    threads.next().scheduleRepeatedTask(initialDelay: .zero, delay: .milliseconds(20)) { [self] _ in
      let sweep = probe.sweep(number: sweeps.add(1, ordering: .relaxed).newValue)
      update { $0.observe(holders: sweep) }
    }
    threads.next().scheduleRepeatedTask(initialDelay: .zero, delay: .milliseconds(200)) {
      [self] _ in
      do {
        let (start, paths) = (ContinuousClock.now, try ReachabilityProbe.reachable(state.paths))
        update { $0.observe(reachable: paths, at: start) }
      } catch { failure.withLock { $0 = error } }
    }
    poll { [self] in
      let status = try? await client.status()
      update { $0.reported[.vip] = status.map(ReportedAddress.init(vipOf:)) }
    }
    poll { [self] in
      let list = try? await client.serviceAddresses()
      for address in addresses where address != .vip {
        let report = list.flatMap { list in
          list.addresses.first { $0.address == address.rawValue }.map {
            ReportedAddress($0, in: list)
          }
        }
        update { $0.reported[address] = report }
      }
    }
  }

  var state: HostPropertyChecker { checker.withLock { $0 } }
  var sweepCount: Int { sweeps.load(ordering: .relaxed) }

  func update(_ change: (inout HostPropertyChecker) -> Void) { checker.withLock { change(&$0) } }

  func record(_ property: HostViolation.Property, _ message: String) {
    update { $0.record(HostViolation(property, message)) }
  }

  /// Returns whether the condition became true in time.
  func wait(_ limit: Duration, until condition: (HostPropertyChecker) -> Bool) async throws -> Bool
  {
    let deadline = ContinuousClock.now + limit
    repeat {
      if let error = failure.withLock({ $0 }) { throw error }
      if condition(state) { return true }
      try await Task.sleep(for: .milliseconds(100))
    } while ContinuousClock.now < deadline
    return false
  }

  func stop() async {
    for poller in pollers.withLock({ $0 }) { poller.cancel() }
    try? await threads.shutdownGracefully()
  }

  private func poll(_ request: @escaping @Sendable () async -> Void) {
    let task = Task<Void, any Error> {
      while true {
        await request()
        try await Task.sleep(for: .milliseconds(250))
      }
    }
    pollers.withLock { $0.append(task) }
  }
}
