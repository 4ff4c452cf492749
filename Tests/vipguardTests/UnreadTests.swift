import Glibc
import GuardProtocol
import TestTraits
import Testing

@Suite(
  "The vipguard process", .serialized, .realTime, .timeLimit(.minutes(1)),
  .enabled(if: BlockedStderrGuard.program != nil, "needs root, and vipguard beside the tests"))
struct UnreadTests {
  @Test("keeps serving while its standard error is blocked")
  func fullPipe() throws {
    let guardProcess = try BlockedStderrGuard()
    for _ in 1...3 {
      // The guard logs the invalid packet before it replies.
      guard case .unusable = try guardProcess.request([0xFF]) else {
        Issue.record("nonsense is served")
        return
      }
    }
  }

  @Test("survives SIGHUP, SIGUSR1 and SIGUSR2")
  func reloadSignals() throws {
    let guardProcess = try BlockedStderrGuard()
    _ = try guardProcess.request([0xFF])
    for number in [SIGHUP, SIGUSR1, SIGUSR2] {
      guardProcess.signal(number)
      guard case .unusable = try guardProcess.request([0xFF]) else {
        Issue.record("nonsense is served")
        return
      }
    }
  }
}
