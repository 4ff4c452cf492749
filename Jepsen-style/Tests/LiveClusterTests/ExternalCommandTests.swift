import Glibc
import Testing

@testable import LiveCluster

@Suite("External commands")
struct ExternalCommandTests {
  @Test("a command does not inherit the caller's blocked signals")
  func signalMask() throws {
    var (blocked, previous) = (sigset_t(), sigset_t())
    sigaddset(&blocked, SIGTERM)
    pthread_sigmask(SIG_BLOCK, &blocked, &previous)
    defer { pthread_sigmask(SIG_SETMASK, &previous, nil) }
    let mask = try ExternalCommand.run(["grep", "SigBlk", "/proc/self/status"])
    #expect(mask == "SigBlk:\t0000000000000000\n")
  }
}
