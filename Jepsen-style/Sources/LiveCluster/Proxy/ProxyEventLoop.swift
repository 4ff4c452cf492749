internal import Faults
internal import Glibc
internal import RaftTypes
internal import Synchronization

/// The proxy's single-threaded poll(2) loop, which reads data and forwards it when it is due.
final class ProxyEventLoop: Sendable {
  private let table: Mutex<ProxyConnectionTable>
  private let isStopped = Atomic<Bool>(false)
  /// Writing a byte to this pipe interrupts poll(2).
  private let wakeupPipe: (reads: Int32, writes: Int32)
  private let clock = Stopwatch()

  init(seed: UInt64, isEncrypted: Bool) throws(HarnessError) {
    table = Mutex(ProxyConnectionTable(seed: seed, isEncrypted: isEncrypted))
    var ends: [Int32] = [0, 0]
    let didCreate = ProcessSpawnLock.withLock {
      guard pipe(&ends) == 0 else { return false }
      for end in ends {
        _ = fcntl(end, F_SETFD, FD_CLOEXEC)
        _ = fcntl(end, F_SETFL, O_NONBLOCK)
      }
      return true
    }
    guard didCreate else { throw TextFile.failure("pipe", "of the proxy") }
    wakeupPipe = (ends[0], ends[1])
  }

  func listen(
    for node: NodeID, at address: (host: String, port: UInt16), target: (host: String, port: UInt16)
  ) throws(HarnessError) {
    let socket = try LoopbackSocket.listening(address.host, address.port)
    table.withLock {
      $0.listeners.append(ProxyConnectionTable.Listener(socket: socket, node: node, target: target))
    }
  }

  func set(_ impairment: LinkImpairment, on path: NetworkPath) {
    table.withLock { $0.impairments[path] = impairment == .none ? nil : impairment }
    wakeUp()
  }

  func effects(on path: NetworkPath) -> LinkImpairmentCounters {
    table.withLock { $0.effects(on: path) }
  }

  func stop() {
    isStopped.store(true, ordering: .releasing)
    wakeUp()
  }

  /// Runs until `stop` is called, then closes all descriptors.
  func run() {
    while !isStopped.load(ordering: .acquiring) {
      var (polls, deadline) = table.withLock { ($0.pollDescriptors(), $0.deadline) }
      polls.append(pollfd(fd: wakeupPipe.reads, events: Int16(POLLIN), revents: 0))
      _ = poll(&polls, nfds_t(polls.count), timeout(until: deadline))
      var bytes = [UInt8](repeating: 0, count: 64)
      while read(wakeupPipe.reads, &bytes, bytes.count) > 0 {}
      let ready = Set(polls.lazy.filter { $0.revents != 0 }.map(\.fd))
      table.withLock { $0.serve(ready, at: clock.now) }
    }
    table.withLock { $0.closeAll() }
    close(wakeupPipe.reads)
    close(wakeupPipe.writes)
  }

  private func wakeUp() { _ = write(wakeupPipe.writes, [1], 1) }

  // Returns the poll(2) timeout in milliseconds, rounded up so that the loop does not spin just
  // before the deadline.
  private func timeout(until deadline: UInt64?) -> Int32 {
    guard let deadline else { return 1000 }
    let now = clock.now
    return deadline > now ? Int32(min(1000, (deadline - now + 999_999) / 1_000_000)) : 0
  }
}
