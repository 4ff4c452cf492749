import Glibc
import Testing

@testable import AddressGuard

@Suite("A connection to kvnode")
struct KVNodeConnectionTests {
  @Test("keeps the replies that a paused kvnode does not read, in order")
  func pausedReader() throws {
    var ends: [Int32] = [-1, -1]
    try #require(socketpair(AF_UNIX, Int32(SOCK_SEQPACKET.rawValue), 0, &ends) == 0)
    defer { close(ends[1]) }
    let connection = KVNodeConnection(SeqPacketSocket(ends[0]))
    let size = 30_000
    for number in UInt8(0)..<200 { connection.send(Array(repeating: number, count: size)) }
    #expect(connection.unsentBytes > 0)
    var buffer = [UInt8](repeating: 0, count: size)
    for number in UInt8(0)..<200 {
      try #require(recv(ends[1], &buffer, size, Int32(MSG_DONTWAIT)) == size)
      #expect(buffer[0] == number)
      connection.flush()
    }
    #expect(connection.unsentBytes == 0)
  }
}
