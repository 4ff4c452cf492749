import Glibc
import TestTraits
import Testing

@testable import kvnode

// Tests of heap-wide statistics run in child processes, where no other test allocates.
@Suite("The heap", .serialized, .realTime)
struct HeapTests {
  @Test("memory comes from jemalloc, and its background purge thread runs")
  func usesJemalloc() async throws {
    try #require(getenv("MALLOC_CONF") == nil, "MALLOC_CONF has the last word")
    await #expect(processExitsWith: .success) {
      guard let before = HeapStatistics.usage else { preconditionFailure("no jemalloc") }
      precondition(
        HeapStatistics.number("stats.background_thread.num_threads") ?? 0 > 0, "no thread")
      let size = 8 << 20
      let block = UnsafeMutableRawBufferPointer.allocate(byteCount: size, alignment: 1)
      block.initializeMemory(as: UInt8.self, repeating: 1)
      guard let after = HeapStatistics.usage else { preconditionFailure("no statistics") }
      // The rest of the process may have freed some memory in the meantime.
      precondition(after.allocated >= before.allocated + size / 2, "\(before), then \(after)")
      precondition(after.resident >= after.allocated, "\(after)")
      block.deallocate()
    }
  }

  @Test("unknown and action-only mallctl names have no value")
  func unknown() {
    #expect(HeapStatistics.number("stats.nonsense") == nil)
    #expect(HeapStatistics.number("arena.0.purge") == nil)
  }

  @Test("buffers reuse the pages of the previous iteration")
  func reuse() async {
    await #expect(processExitsWith: .success) {
      let (iterations, block) = (32, 3 << 20)
      // libc's malloc would return all three blocks to the kernel in every iteration.
      let fresh = MemoryPages.faults { for _ in 0..<iterations { MemoryPages.touch(three: block) } }
      precondition(fresh < iterations * MemoryPages.of(three: block) / 4, "\(fresh) fresh pages")
    }
  }
}

private enum MemoryPages {
  static func of(three bytes: Int) -> Int { 3 * bytes / Int(getpagesize()) }

  static func touch(three bytes: Int) {
    let blocks = (0..<3).map { _ in
      UnsafeMutableRawBufferPointer.allocate(byteCount: bytes, alignment: 1)
    }
    for block in blocks {
      for offset in stride(from: 0, to: bytes, by: Int(getpagesize())) { block[offset] = 1 }
    }
    for block in blocks { block.deallocate() }
  }

  /// Counts this thread's minor page faults during `body`. The constant 1 is RUSAGE_THREAD of
  /// getrusage(2), which Swift does not import.
  static func faults(_ body: () -> Void) -> Int {
    var (before, after) = (rusage(), rusage())
    getrusage(__rusage_who_t(1), &before)
    body()
    getrusage(__rusage_who_t(1), &after)
    return after.ru_minflt - before.ru_minflt
  }
}
