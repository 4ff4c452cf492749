import CProcess
import Glibc
import GuardProtocol
import RaftTypes
import Testing

@testable import AddressGuard

@Suite("A release notice")
struct ReleaseNoticeTests {
  @Test("is sent when the node dies, after the fence closes and the address is removed")
  func sentAfterRelease() throws {
    let harness = try GuardHarness()
    _ = try harness.policy.receive(.releaseNotice([1, 2, 3]))
    try harness.acquire(1, for: GuardFixtures.ms(300))
    try harness.policy.handleDisconnect(isDead: true)
    #expect(
      harness.host.takeActions() == [.reset, .closed, .removed, .sentReleaseNotice, .tornDown])
  }

  @Test("is not sent if the guard stops while its node is running")
  func alive() throws {
    let harness = try GuardHarness()
    _ = try harness.policy.receive(.releaseNotice([1]))
    try harness.acquire(1, for: GuardFixtures.ms(300))
    try harness.policy.handleDisconnect(isDead: false)
    #expect(!harness.host.takeActions().contains(.sentReleaseNotice))
  }

  @Test("pitfall 70: is not sent for a pending or released claim")
  func nothingHeld() throws {
    for isReleased in [false, true] {
      let harness = try GuardHarness()
      _ = try harness.policy.receive(.releaseNotice([1]))
      if isReleased {
        try harness.acquire(1, for: GuardFixtures.ms(300))
        _ = try harness.policy.receive(.release(Term(1)))
      } else {
        _ = try harness.claim(1, for: GuardFixtures.ms(300))
      }
      try harness.policy.handleDisconnect(isDead: true)
      #expect(!harness.host.takeActions().contains(.sentReleaseNotice))
    }
  }

  @Test("is not sent if closing the fence and removing the address both fail")
  func releaseFails() throws {
    let harness = try GuardHarness()
    _ = try harness.policy.receive(.releaseNotice([1]))
    try harness.acquire(1, for: GuardFixtures.ms(300))
    harness.host.failing = [.closed, .removed]
    #expect(throws: (any Error).self) { try harness.policy.handleDisconnect(isDead: true) }
    #expect(!harness.host.takeActions().contains(.sentReleaseNotice))
  }

  @Test("reaches peers over passed sockets after the node has closed its copies")
  func sockets() throws {
    var (guarded, peers): ([Int32], [Int32]) = ([-1, -1], [-1, -1])
    let kind = Int32(SOCK_STREAM.rawValue)
    #expect(socketpair(AF_UNIX, Int32(SOCK_SEQPACKET.rawValue), 0, &guarded) == 0)
    #expect(socketpair(AF_UNIX, kind, 0, &peers) == 0)
    let packet = GuardRequest.releaseNotice([7, 8]).bytes
    #expect(process_send_passing(guarded[0], packet, packet.count, [peers[0]], 1) == packet.count)
    close(peers[0])
    var bytes = [UInt8](repeating: 0, count: 512)
    var passed = [Int32](repeating: -1, count: Int(process_passed_most))
    var count: Int32 = 0
    let length = process_receive_passed(guarded[1], &bytes, bytes.count, &passed, &count)
    #expect(try GuardRequest(packet: bytes[..<length]) == .releaseNotice([7, 8]) && count == 1)
    do {
      let recipients = ReleaseNoticePeerSockets()
      recipients.sockets = passed.prefix(Int(count)).map { ReceivedSocketDescriptor($0) }
      AddressReleaseNotice([7, 8], to: recipients).broadcast()
    }
    var received = [UInt8](repeating: 0, count: 8)
    #expect(read(peers[1], &received, 8) == 2 && received.prefix(2) == [7, 8])
    #expect(read(peers[1], &received, 8) == 0, "the guard's copy was the last")
    for descriptor in guarded + [peers[1]] { close(descriptor) }
  }
}
