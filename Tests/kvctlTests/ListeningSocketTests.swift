import Glibc
import KeyValueClient
import NetworkTypes
import Testing

@testable import ClusterAdmin
@testable import kvctl

@Suite("Local listening sockets")
struct ListeningSocketTests {
  private func socket(_ address: String, _ port: UInt16) throws -> ListeningSocket {
    let bytes = try #require(IPAddress(address)).bytes
    let text = stride(from: 0, to: bytes.count, by: 4).map { start in
      bytes[start..<start + 4].reversed().map(Self.digits).joined()
    }.joined()
    let localAddress = "\(text):\(Self.digits(UInt8(port >> 8)))\(Self.digits(UInt8(port & 0xff)))"
    let line =
      "   0: \(localAddress) 00000000:0000 0A 00000000:00000000 00:00000000 00000000 0 0 4711 1"
    return try #require(ListeningSocket(line: line[...]))
  }

  private static func digits(_ byte: UInt8) -> String {
    (byte < 16 ? "0" : "") + String(byte, radix: 16, uppercase: true)
  }

  @Test("a line of /proc/net/tcp is read, one of a connection is not")
  func lines() throws {
    let line =
      "   1: 6400007F:1CD3 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 "
      + "1837 1 0000000000000000 100 0 0 10 0"
    let socket = try #require(ListeningSocket(line: line[...]))
    #expect(socket.address == IPAddress("127.0.0.100") && socket.port == 7379)
    #expect(socket.inode == 1837)
    let connection = line.replacing(" 0A ", with: " 01 ")
    #expect(ListeningSocket(line: connection[...]) == nil)
  }

  @Test("a wildcard serves every address of its family, :: of both")
  func wildcards() throws {
    let localAddress = try #require(IPAddress("10.0.0.1"))
    #expect(try socket("0.0.0.0", 80).serves(localAddress, 80))
    #expect(try socket("::", 80).serves(localAddress, 80))
    #expect(try !socket("10.0.0.2", 80).serves(localAddress, 80))
    #expect(try !socket("0.0.0.0", 81).serves(localAddress, 80))
    #expect(try !socket("0.0.0.0", 80).serves(#require(IPAddress("::1")), 80))
  }

  @Test("without endpoints the local cluster is asked, else the node at the usual port, never both")
  func defaultEndpoints() throws {
    let local = Endpoint.localCluster
    #expect(ConnectionOptions.defaultEndpoints([]) == local)
    let node = try socket("10.0.0.1", 7379)
    #expect(ConnectionOptions.defaultEndpoints([node]) == [Endpoint(host: "10.0.0.1", port: 7379)])
    #expect(ConnectionOptions.defaultEndpoints([node, try socket("127.0.0.1", 7382)]) == local)
    #expect(ConnectionOptions.defaultEndpoints([node, try socket("127.0.0.100", 7379)]) == local)
    #expect(
      ConnectionOptions.defaultEndpoints([try socket("0.0.0.0", 7379)])
        == [Endpoint(host: "127.0.0.1", port: 7379)])
    // The installed node is restarting.
    let configured = Endpoint(host: "10.0.0.1", port: 7379)
    #expect(ConnectionOptions.defaultEndpoints([], configured: configured) == [configured])
    #expect(
      ConnectionOptions.defaultEndpoints([try socket("127.0.0.1", 7382)], configured: configured)
        == local)
    // The address of another local cluster.
    #expect(ConnectionOptions.defaultEndpoints([try socket("127.0.0.101", 7379)]) == local)
  }
}
