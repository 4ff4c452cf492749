import Testing

@testable import Benchmark
@testable import kvctl

@Suite("Benchmark pause statistics")
struct BenchmarkStatisticsTests {
  private func pause(_ from: UInt64, _ until: UInt64) -> SystemPauseDetector.Pause {
    SystemPauseDetector.Pause(from: from * 1_000_000, until: until * 1_000_000)
  }

  @Test("system pauses are not attributed to the server")
  func systemPauses() {
    var statistics = BenchmarkStatistics()
    statistics.recordPause(pause(100, 140), until: 40_000_000)
    statistics.recordPause(pause(200, 225), until: 125_000_000)
    statistics.attributePauses(to: [pause(90, 110), pause(120, 135), pause(300, 350)])
    #expect(statistics.longestPause == 40_000_000)
    #expect(statistics.longestServerPause == 25_000_000)
    #expect(statistics.longestMachinePause == 50_000_000)
  }

  @Test("overlapping pauses on several CPUs are merged")
  func overlappingPauses() {
    let pauses = [pause(50, 60), pause(10, 20), pause(15, 30), pause(12, 14), pause(30, 31)]
    let merged = SystemPauseDetector.merged(pauses)
    #expect(merged.map(\.from) == [10, 50].map { $0 * 1_000_000 })
    #expect(merged.map(\.until) == [31, 60].map { $0 * 1_000_000 })
  }

  @Test("pauses of several loops are compared, not added")
  func loops() {
    var total = BenchmarkStatistics()
    for (from, until) in [(100, 110), (100, 130)] as [(UInt64, UInt64)] {
      var statistics = BenchmarkStatistics()
      statistics.recordPause(pause(from, until), until: until)
      total.merge(statistics)
    }
    total.attributePauses(to: [pause(105, 110)])
    #expect(total.longestPause == 30_000_000)
    #expect(total.longestServerPause == 25_000_000)
  }
}
