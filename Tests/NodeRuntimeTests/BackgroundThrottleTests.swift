import Determinism
import ProcessSupport
import RaftTypes
import Replica
import TestTraits
import Testing
import WriteAheadLog

@testable import NodeRuntime

@Suite("Throttling background I/O in favor of the log", .serialized, .realTime)
struct BackgroundThrottleTests {
  private let chunk = 1 << 20
  // The time per 1 MiB chunk at 96 MiB/s.
  private let pace = TimeSpan.nanoseconds(1_000_000_000 / 96)

  @Test("the pause is three times the step's duration, within bounds")
  func pauseLength() {
    var throttle = BackgroundThrottle(logBytes: 7)
    let pause = { throttle.pause(after: self.chunk, .milliseconds($0), logBytes: 7) }
    #expect(pause(0) == pace)
    #expect(pause(3) == pace)
    #expect(pause(5) == .milliseconds(15))
    #expect(pause(100) == pace * 4)
  }

  @Test("no pause while the log grows by more than a quarter of the work done")
  func fastLogGrowth() {
    var throttle = BackgroundThrottle(logBytes: 1000)
    let grown = UInt64(1000 + chunk)
    for _ in 0..<3 { #expect(throttle.pause(after: chunk, .zero, logBytes: grown) == .zero) }
    #expect(throttle.pause(after: chunk, .zero, logBytes: grown) == pace)
  }

  // These tests check only lower time bounds, so a slow machine cannot fail them.

  @Test("earlier log growth is ignored")
  func paces() {
    let growth = LogGrowthCounter()
    growth.add(1 << 30)
    let pause = BackgroundThrottle.pacing(growth)
    let startTime = BootClock.now()
    for _ in 0..<3 { pause(chunk) }
    #expect(BootClock.now().since(startTime) >= pace * 3)
  }

  @Test("zeroing a spare segment is throttled")
  func spare() async throws {
    let disk = try FaultInjectingFileSystem()
    let options = LogOptions(segmentSize: 4 << 20, reserveSize: 0, spareLimit: 1)
    let log = try disk.newLog(options)
    let job = try #require(log.orderSpare())
    let maker = WALSegmentPreallocator(files: disk, growth: LogGrowthCounter())
    let startTime = BootClock.now()
    let isDone = await withCheckedContinuation { ended in
      let storage = WorkerThread<WALTask>("log") { tasks, worker in
        guard case .spareJobFinished(_, let isDone) = tasks.first else { return }
        worker.stop()
        ended.resume(returning: isDone)
      }
      maker.submit(job, for: storage)
    }
    maker.stop()
    #expect(isDone)
    #expect(BootClock.now().since(startTime) >= pace * 4)
  }
}
