import CProcess
import Glibc
import GuardProtocol
import Testing

@testable import AddressGuard

@Suite("A release notice")
struct ReleaseNoticeTests {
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
      var recipients = ReleaseNoticePeerSockets()
      recipients.sockets = passed.prefix(Int(count)).map { ReceivedSocketDescriptor($0) }
      recipients.broadcast([7, 8])
    }
    var received = [UInt8](repeating: 0, count: 8)
    #expect(read(peers[1], &received, 8) == 2 && received.prefix(2) == [7, 8])
    #expect(read(peers[1], &received, 8) == 0, "the guard's copy was the last")
    for descriptor in guarded + [peers[1]] { close(descriptor) }
  }
}
