import ClientProtocol
import Determinism
import Testing

@testable import AddressHosting

@Suite("When hooks run again")
struct AddressHookSchedulerTests {
  private var now = Instant(nanoseconds: 0)
  private var schedule = AddressHookScheduler()

  private mutating func claim(counts: Bool, verify: TimeSpan? = nil, failure: String?) {
    var options = ServiceAddressOptions()
    (options.hookFailureCounts, options.verifyInterval) = (counts, verify)
    schedule.configure(options, at: now)
    schedule.claimed(7)
    schedule.finished(7, failure: failure, at: now)
  }

  /// Advances to the next deadline. Returns the elapsed seconds and the hook action that is due.
  private mutating func advance() -> (seconds: UInt64, verb: AddressHookScheduler.Action?) {
    let waited = schedule.nextDeadline.since(now)
    now = schedule.nextDeadline
    return (waited.milliseconds / 1000, schedule.takeDueAction(at: now)?.verb)
  }

  @Test("a failed claim is retried with a growing, bounded delay")
  mutating func backOff() {
    claim(counts: true, failure: "exit 1")
    for seconds: UInt64 in [5, 10, 20, 40, 80, 160, 160] {
      #expect(schedule.health()?.state == .failing)
      #expect(advance() == (seconds, .claim))
      schedule.finished(7, failure: "exit 1", at: now)
    }
    schedule.finished(7, failure: nil, at: now)
    #expect(schedule.health() == nil && schedule.nextDeadline == .distantFuture)
  }

  @Test("a hook that has not opted in runs once, and its failure is only a warning")
  mutating func notCounted() {
    claim(counts: false, failure: "exit 1")
    #expect(schedule.health() == ServiceHealth(.healthy, "exit 1"))
    #expect(schedule.nextDeadline == .distantFuture)
  }

  @Test("a failed verification is followed by a claim")
  mutating func verification() {
    claim(counts: true, verify: .seconds(60), failure: nil)
    #expect(advance() == (60, .verify))
    schedule.finished(7, failure: "exit 1", at: now)
    #expect(advance() == (5, .claim))
  }

  @Test("after the release a failure expires, and a late result is ignored")
  mutating func release() {
    claim(counts: true, failure: "exit 1")
    schedule.released(at: now)
    schedule.finished(7, failure: nil, at: now)
    #expect(schedule.health()?.state == .failing)
    #expect(advance() == (30, nil))
    #expect(schedule.health() == nil)
  }
}
