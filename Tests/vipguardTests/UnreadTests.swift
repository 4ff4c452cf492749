import Glibc
import GuardProtocol
import TestTraits
import Testing

@Suite(
  "The program itself", .serialized, .realTime, .timeLimit(.minutes(1)),
  .enabled(if: UnreadGuard.program != nil, "needs root, and vipguard beside the tests"))
struct UnreadTests {
  @Test("its loop goes on while nobody reads what it says")
  func fullPipe() throws {
    let guarding = try UnreadGuard()
    for _ in 1...3 {
      // It says why it refuses this before it answers.
      guard case .unusable = try guarding.ask([0xFF]) else {
        Issue.record("nonsense is served")
        return
      }
    }
  }

  @Test("signals that make other programs reload end no guard")
  func reloadSignals() throws {
    let guarding = try UnreadGuard()
    _ = try guarding.ask([0xFF])
    for number in [SIGHUP, SIGUSR1, SIGUSR2] {
      guarding.signal(number)
      guard case .unusable = try guarding.ask([0xFF]) else {
        Issue.record("nonsense is served")
        return
      }
    }
  }
}
