import Glibc
import HTTPAPI
import NIOCore
import Testing

@testable import QuoinServer

@Suite("Dividing a node's memory")
struct MemoryPlanTests {
  @Test("a large node has the default limits, and a small one the least that serve any request")
  func budgets() {
    #expect(MemoryPlan(nil, total: 9 << 30).httpLimits(descriptors: 1 << 20) == HTTPAPI.Limits())
    let small = MemoryPlan(nil, total: 512 << 20).httpLimits(descriptors: 1 << 20)
    #expect(small.inFlightBytes == 8 << 20 && small.totalUnsentBytes <= 17 << 20)
  }

  @Test("the reserve of connections has file descriptors too", arguments: [64, 375, 16_000])
  func descriptors(count: Int) {
    let limits = MemoryPlan(nil, total: 8 << 30).httpLimits(descriptors: count)
    #expect((count - 2...count).contains(limits.connections + limits.lightUserConnections))
  }

  @Test("a node that is too small says how much it needs")
  func shortage() {
    let message = MemoryPlan(nil, total: 512 << 20).shortage(for: 600 << 20)
    #expect(message.hasSuffix("Give the node at least 800 MiB"))
  }

  @Test("the limit stays below what the node can use, and only the hard limit stops it")
  func limits() {
    let throttled = MemoryPlan(nil, total: 8 << 30, high: 400 << 20)
    #expect(throttled.limit == 300 << 20 && throttled.total == 8 << 30)
    #expect(MemoryPlan(.bytes(2 << 30), total: 400 << 20).limit == 300 << 20)
    #expect(MemoryPlan(.bytes(350 << 20), total: 400 << 20).limit == 350 << 20)
  }

  @Test("the code stays locked in a full node, unless the data needs its room")
  func lockedCode() {
    let (usual, small) = (MemoryPlan(nil, total: 512 << 20), MemoryPlan(nil, total: 128 << 20))
    #expect(usual.hasRoomForCode(beside: usual.limit))
    #expect(small.hasRoomForCode(beside: 30 << 20) && !small.hasRoomForCode(beside: small.limit))
    #expect(!MemoryPlan(nil, total: 8 << 30, high: 128 << 20).hasRoomForCode(beside: small.limit))
  }

  @Test("a limit that cannot be read is not taken for no limit", arguments: [ENOENT, EMFILE])
  func unreadableLimit(code: Int32) {
    let plan = MemoryPlan.ifReadable(nil) { path in
      errno = code
      return ["/proc/meminfo": "MemTotal: 1048576 kB", "/proc/self/cgroup": "0::/"][path]
    }
    #expect(plan?.total == (code == ENOENT ? 1 << 30 : nil))
  }

  @Test("memory is measured more often near the limit")
  func interval() {
    var monitor = MemoryPressureMonitor(
      .bytes(1 << 30), plan: MemoryPlan(.bytes(1 << 30), total: 2 << 30))
    _ = monitor.update(used: 0, available: nil)
    let far = monitor.interval
    _ = monitor.update(used: 1020 << 20, available: nil)
    #expect(monitor.interval.nanoseconds * 10 < far.nanoseconds)
  }
}
