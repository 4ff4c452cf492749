import Determinism
import Testing

@testable import QuoinServer

@Suite("The senders of durations without a unit")
struct BareDurationSendersTests {
  private let start = Instant(nanoseconds: 0)

  @Test("the latest few are named once each, until a day has passed")
  func summary() {
    var senders = BareDurationSenders()
    let firsts = ["a", "b", "c", "d", "e", "f", "f"].map { senders.record($0, at: start) }
    #expect(firsts == [true] + Array(repeating: false, count: 6))
    _ = senders.record("c", at: start + .seconds(60))
    #expect(
      senders.summary(at: start + .seconds(61))
        == "c (1 s ago), f (61 s ago), e (61 s ago), d (61 s ago), b (61 s ago)")
    #expect(senders.summary(at: start + .seconds(86_400)) == "c (86340 s ago)")
    #expect(senders.summary(at: start + .seconds(86_460)).isEmpty)
    let isFirstAgain = senders.record("a", at: start + .seconds(86_460))
    #expect(isFirstAgain)
  }
}
