import Determinism
import Testing

@testable import QuoinServer

@Suite("A learner's lag")
struct ReplicationLagTests {
  private func at(_ milliseconds: UInt64) -> Instant {
    Instant(nanoseconds: milliseconds * 1_000_000)
  }

  @Test("an idle cluster has none, and it grows from the last confirmation when the link breaks")
  func brokenLink() {
    var lag = ReplicationLag()
    let idle = TimeSpan.seconds(3600)
    var probes = [lag.tick(at: at(0), lastEntryAge: idle)]
    #expect(lag.current == nil)
    lag.probeEnded(succeeded: true, at: at(40))
    probes.append(lag.tick(at: at(1000), lastEntryAge: idle))
    #expect(lag.current == .milliseconds(40))
    probes.append(lag.tick(at: at(2000), lastEntryAge: idle))
    lag.probeEnded(succeeded: false, at: at(2500))
    probes.append(lag.tick(at: at(9000), lastEntryAge: idle))
    #expect(lag.current == .seconds(9) && probes == [true, true, false, true])
  }

  @Test("a learner that restarts while it is cut off reports the age of its last entry")
  func neverConfirmed() {
    var lag = ReplicationLag()
    for time: UInt64 in [0, 1000] { _ = lag.tick(at: at(time), lastEntryAge: .seconds(500)) }
    #expect(lag.current == .seconds(500))
  }
}
