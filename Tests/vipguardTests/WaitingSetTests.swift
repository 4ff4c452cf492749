import Glibc
import Testing

@testable import AddressGuard

@Suite("What the guard waits for")
struct WaitingSetTests {
  @Test("a descriptor is named for as long as it is unread, and not once it is taken out")
  func named() throws {
    var ends: [Int32] = [-1, -1]
    #expect(socketpair(AF_UNIX, Int32(SOCK_SEQPACKET.rawValue), 0, &ends) == 0)
    defer { for end in ends { close(end) } }
    let waiting = try WaitingSet()
    for end in ends { try waiting.add(end) }
    let silent = try waiting.next(within: 0)
    let written = write(ends[0], "x", 1)
    let first = try waiting.next(within: 0)
    let second = try waiting.next(within: 0)
    waiting.remove(ends[1])
    let removed = try waiting.next(within: 0)
    #expect(written == 1)
    #expect(silent.isEmpty && removed.isEmpty)
    #expect(first == [ends[1]])
    #expect(second == first)
  }
}
