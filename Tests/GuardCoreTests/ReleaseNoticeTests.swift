import Determinism
import GuardProtocol
import RaftTypes
import Testing

@testable import GuardCore

@Suite("A release notice")
struct ReleaseNoticeTests {
  @Test("is sent when the node dies, after the fence closes and the address is removed")
  func sentAfterRelease() throws {
    let harness = try GuardHarness()
    _ = try harness.send(.releaseNotice([1, 2, 3]))
    try harness.acquire(1, for: .milliseconds(300))
    try harness.reconnect(isDead: true)
    #expect(
      harness.host.takeActions() == [.reset, .closed, .removed, .sentReleaseNotice])
  }

  @Test("is not sent if the guard stops while its node is running")
  func alive() throws {
    let harness = try GuardHarness()
    _ = try harness.send(.releaseNotice([1]))
    try harness.acquire(1, for: .milliseconds(300))
    try harness.reconnect(isDead: false)
    #expect(!harness.host.takeActions().contains(.sentReleaseNotice))
  }

  @Test("pitfall 70: is not sent for a pending or released claim")
  func nothingHeld() throws {
    for isReleased in [false, true] {
      let harness = try GuardHarness()
      _ = try harness.send(.releaseNotice([1]))
      if isReleased {
        try harness.acquire(1, for: .milliseconds(300))
        _ = try harness.send(.release(Term(1)))
      } else {
        _ = try harness.claim(1, for: .milliseconds(300))
      }
      try harness.reconnect(isDead: true)
      #expect(!harness.host.takeActions().contains(.sentReleaseNotice))
    }
  }

  @Test("is not sent if the fence can be neither closed nor replaced, and the address stays")
  func releaseFails() throws {
    let harness = try GuardHarness()
    _ = try harness.send(.releaseNotice([1]))
    try harness.acquire(1, for: .milliseconds(300))
    harness.host.failing = [.closed, .removed]
    harness.host.failingCalls = [.install]
    #expect(throws: (any Error).self) { try harness.reconnect(isDead: true) }
    #expect(!harness.host.takeActions().contains(.sentReleaseNotice))
  }
}
