import Testing

@testable import SimulatedWorld

@Suite("Progress in liveness checks")
struct CatchUpProgressTests {
  private func verdicts(_ samples: [(entries: Int, bytes: UInt64)]) -> [Bool] {
    var progress = CatchUpProgress()
    return samples.map { progress.record(entries: $0.entries, snapshotBytes: $0.bytes) }
  }

  @Test("a snapshot transfer that stalls or keeps restarting is not progress")
  func restarts() {
    let found = verdicts([(5, 0), (5, 100), (5, 100), (5, 20), (5, 90), (5, 101)])
    #expect(found == [true, true, false, false, false, true])
  }

  @Test("a second transfer counts from where it stood when the first one ended")
  func secondTransfer() {
    #expect(verdicts([(5, 900), (9, 300), (9, 400), (8, 400)]) == [true, true, true, false])
  }
}
