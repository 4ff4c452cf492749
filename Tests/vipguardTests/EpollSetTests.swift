import Glibc
import Testing

@testable import AddressGuard

@Suite("Epoll set")
struct EpollSetTests {
  @Test("a readable descriptor is reported until it is read or removed")
  func levelTriggered() throws {
    var ends: [Int32] = [-1, -1]
    #expect(socketpair(AF_UNIX, Int32(SOCK_SEQPACKET.rawValue), 0, &ends) == 0)
    defer { for end in ends { close(end) } }
    let epoll = try EpollSet()
    for end in ends { try epoll.add(end) }
    let idle = try epoll.next(within: 0)
    let written = write(ends[0], "x", 1)
    let first = try epoll.next(within: 0)
    let second = try epoll.next(within: 0)
    epoll.remove(ends[1])
    let removed = try epoll.next(within: 0)
    #expect(written == 1)
    #expect(idle.isEmpty && removed.isEmpty)
    #expect(first == [ends[1]])
    #expect(second == first)
  }
}
