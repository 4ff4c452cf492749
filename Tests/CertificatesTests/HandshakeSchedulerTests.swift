import NIOCore
import NIOEmbedded
import Testing

@testable import Certificates

@Suite("The handshake budget")
struct HandshakeSchedulerTests {
  @Test("steps run at once until the budget is used, and then only after a timer")
  func budget() {
    let harness = SchedulerHarness()
    for number in 0..<5 { harness.submit(number) }
    #expect(harness.finished == [0, 1])
    harness.loop.run()
    #expect(harness.finished == [0, 1])
    while harness.finished.count < 5 {
      let before = harness.finished.count
      harness.iterate()
      #expect((1...2).contains(harness.finished.count - before))
    }
    harness.settle()
    harness.submit(5)
    #expect(harness.finished == Array(0...5))
  }

  @Test(
    "preferred and started steps go first, but starve no client; closed connections are skipped",
    arguments: [(HandshakeScheduler.Policy.fixedShare, [0, 1, 2, 3]), (.spareTime, [0, 2, 1, 3])])
  func order(policy: HandshakeScheduler.Policy, expected: [Int]) {
    let harness = SchedulerHarness(policy)
    harness.exhaust()
    harness.submit(9).isCanceled = true
    for priority in HandshakeScheduler.Priority.allCases.reversed() {
      harness.submit(priority.rawValue, priority)
    }
    harness.settle()
    #expect(harness.finished == expected)
  }

  @Test("closed connections do not accumulate")
  func compaction() {
    let harness = SchedulerHarness()
    harness.exhaust()
    for number in 0..<10_000 { harness.submit(number).isCanceled = true }
    #expect(harness.scheduler.queuedCount < 2 * Limits.handshakeQueueSlack)
  }

  @Test("a busy loop raises the budget up to a limit", arguments: [(0, 2), (12, 6), (500, 10)])
  func busyLoop(otherWork: Int64, steps: Int) {
    let harness = SchedulerHarness()
    harness.exhaust()
    for number in 0..<50 { harness.submit(number) }
    harness.cpuTime += .milliseconds(otherWork)
    harness.iterate()
    #expect(harness.finished.count == steps)
  }

  @Test("the replica thread gives handshakes a fifth of its time")
  func fixedShare() {
    let harness = SchedulerHarness(.fixedShare)
    harness.exhaust()
    for number in 0..<500 { harness.submit(number) }
    harness.loop.advanceTime(by: .seconds(1))
    #expect(harness.finished.count == 200)
  }
}
