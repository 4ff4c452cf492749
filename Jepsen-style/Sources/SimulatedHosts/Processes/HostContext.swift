package import Determinism

/// The clock, random generator and trace that all parts of one host share.
package final class HostContext {
  let name: String
  var random: SeededRandom
  private let clock: any HostClock
  private unowned let scheduler: any HostScheduler

  package init(
    _ name: String, clock: any HostClock, scheduler: any HostScheduler, random: SeededRandom
  ) {
    (self.name, self.clock, self.scheduler, self.random) = (name, clock, scheduler, random)
  }

  /// The time on this host's clock.
  var now: Instant { clock.local(scheduler.now) }
  var wallClock: UInt64 { clock.wallMicroseconds(scheduler.now) }

  func schedule(at time: Instant, _ work: @escaping () -> Void) {
    scheduler.schedule(at: max(clock.simulationTime(time), scheduler.now), work)
  }

  func schedule(within longest: TimeSpan, _ work: @escaping () -> Void) {
    schedule(at: now + random.span(from: longest / 16, to: longest), work)
  }

  func note(_ message: @autoclosure () -> String) { scheduler.note(name, message()) }

  func reportViolation(_ description: String) { scheduler.reportViolation(description) }
}
