import AddressOwnership
import Determinism
import Glibc
import RaftTypes
import TestTraits
import Testing

@testable import QuoinServer

@Suite("Moving the VIP with vip.command", .serialized, .realTime, .timeLimit(.minutes(1)))
struct CommandVIPDriverTests {
  @Test("the program gets the address and term, and a release waits for it to exit")
  func claimAndRelease() async throws {
    let harness = try await CommandVIPHarness("exit 0")
    try await harness.perform(.claim(Term(7), until: harness.deadline(.seconds(60))))
    #expect(try await harness.firstEvent() == .claimed(Term(7)))
    try await harness.perform(.release)
    #expect(harness.invocations == ["claim 10.255.78.100 7", "release 10.255.78.100 7"])
  }

  @Test("the event loop runs while the program releases the address")
  func slowRelease() async throws {
    let harness = try await CommandVIPHarness(
      "test $1 = claim || until test -e $0.go; do sleep 0.01; done")
    try await harness.perform(.claim(Term(7), until: harness.deadline(.seconds(20))))
    #expect(try await harness.firstEvent() == .claimed(Term(7)))
    async let released: Void = harness.perform(.release)
    while harness.invocations.count < 2 { try await Task.sleep(for: .milliseconds(5)) }
    let startTime = ContinuousClock.now
    try await harness.perform(.probe)
    #expect(.now - startTime < .seconds(10))
    close(creat(harness.program + ".go", 0o600))
    try await released
    unlink(harness.program + ".go")
  }

  @Test("a failed claim is rejected and rolled back")
  func failing() async throws {
    let harness = try await CommandVIPHarness("test \"$1\" = release")
    try await harness.perform(.claim(Term(7), until: harness.deadline(.seconds(60))))
    guard case .refused(Term(7), .unavailable(let reason)) = try await harness.firstEvent() else {
      Issue.record("not refused")
      return
    }
    #expect(reason.contains("failed"))
    #expect(harness.invocations == ["claim 10.255.78.100 7", "release 10.255.78.100 7"])
  }

  @Test("a claim that outlasts its lease is killed with its child processes")
  func hangingClaim() async throws {
    let harness = try await CommandVIPHarness(
      "test \"$1\" = release && exit 0\nsleep 1000 & sleep 1000")
    try await harness.perform(.claim(Term(7), until: harness.deadline(.milliseconds(200))))
    guard case .refused(Term(7), .unavailable(let reason)) = try await harness.firstEvent() else {
      Issue.record("not refused")
      return
    }
    #expect(reason.contains("did not finish before the lease expired"))
  }

  @Test("the VIP is released if its lease is not renewed")
  func expired() async throws {
    let harness = try await CommandVIPHarness("exit 0")
    try await harness.perform(.claim(Term(7), until: harness.deadline(.milliseconds(500))))
    #expect(try await harness.firstEvent() == .claimed(Term(7)))
    for _ in 0..<3000 where harness.invocations.count < 2 { usleep(1000) }
    #expect(harness.invocations.last == "release 10.255.78.100 7")
  }

  @Test("a node starts without the program, and rejects claims with the reason")
  func missing() async throws {
    let harness = try await CommandVIPHarness("exit 0", exists: false)
    #expect(harness.problems.count == 1)
    try await harness.perform(.claim(Term(7), until: harness.deadline(.seconds(60))))
    let response = try await harness.firstEvent()
    guard case .refused(Term(7), .unavailable(let reason)) = response else {
      Issue.record("answered \(String(describing: response))")
      return
    }
    #expect(reason.contains("(vip.command) is missing or not executable by this user"))
    #expect(harness.invocations.isEmpty)
  }
}
