import Testing

@testable import SimulatedWorld

@Suite("Progress in liveness checks")
struct CatchUpProgressTests {
  private func verdicts(_ samples: [(entries: Int, chunks: Int)]) -> [Bool] {
    var progress = CatchUpProgress(entries: 5, chunks: 0, stepsPerPeriod: 10)
    return samples.map { progress.earnsPeriod(entries: $0.entries, chunks: $0.chunks) }
  }

  @Test("one entry a period is too slow")
  func rate() {
    #expect(verdicts([(5, 0)]) == [false])
    #expect(verdicts([(6, 0), (7, 0)]) == [true, false])
    #expect(verdicts([(15, 0), (20, 5), (30, 5), (30, 5)]) == [true, true, true, false])
  }

  @Test("a snapshot transfer that keeps restarting is not progress")
  func restarts() {
    #expect(verdicts([(5, 10), (5, 2), (5, 9), (5, 11)]) == [true, false, false, true])
  }
}
