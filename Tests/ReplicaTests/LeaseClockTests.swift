import Determinism
import Testing

@testable import Replica

@Suite("The leader's lease clock")
struct LeaseClockTests {
  @Test("the clock resumes from ticks that were in flight while no lease existed")
  func ticksInFlight() {
    var clock = LeaseClock()
    let start = Instant(nanoseconds: 0)
    for state: UInt64? in [1000, nil, 1250, 5000] { _ = clock.advance(state, at: start) }
    _ = clock.advance(5000, at: start + LeaseClock.step)
    #expect(clock.reading == 5250)
  }
}
