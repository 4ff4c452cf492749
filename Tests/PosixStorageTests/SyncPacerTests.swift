import Testing

@testable import PosixStorage

@Suite("The syncs of a background write")
struct SyncPacerTests {
  /// The steps that each sync of a 64-step write covers.
  private func syncs(latency: Duration, perStep: Duration) -> [Int] {
    var (pacer, steps, found) = (SyncPacer(), 0, [Int]())
    for _ in 0..<64 {
      steps += 1
      guard pacer.isDueAfterStep() else { continue }
      pacer.recordSync(taking: latency + perStep * steps)
      found.append(steps)
      steps = 0
    }
    return found
  }

  @Test("a fast disk syncs every step")
  func fast() {
    #expect(syncs(latency: .milliseconds(2), perStep: .zero).count == 64)
  }

  @Test("a disk with slow syncs gets few")
  func slowSyncs() {
    #expect(syncs(latency: .milliseconds(100), perStep: .milliseconds(2)).count <= 8)
  }

  @Test("a disk that lacks bandwidth gets no long syncs")
  func littleBandwidth() {
    #expect(syncs(latency: .milliseconds(1), perStep: .milliseconds(50)).max() == 2)
  }
}
