import Determinism
import Testing

@testable import Replica

@Suite("The leases' clock of a leader")
struct LeaseClockTests {
  @Test("it goes on from words that were under way while there was no lease for a moment")
  func wordsUnderWay() {
    var clock = LeaseClock()
    let start = Instant(nanoseconds: 0)
    for state: UInt64? in [1000, nil, 1250, 5000] { _ = clock.pass(state, at: start) }
    _ = clock.pass(5000, at: start + LeaseClock.step)
    #expect(clock.reading == 5250)
  }
}
