import AdminSupport
import Glibc
import KeyValueClient
import NetworkTypes
import Testing

@testable import ClusterAdmin
@testable import kvctl

@Suite("Local listening sockets")
struct ListeningSocketTests {
  private func socket(_ address: String, _ port: UInt16, user: UInt32 = 0) throws -> TCPListener {
    let bytes = try #require(IPAddress(address)).bytes
    let text = stride(from: 0, to: bytes.count, by: 4).map { start in
      bytes[start..<start + 4].reversed().map(Self.digits).joined()
    }.joined()
    let localAddress = "\(text):\(Self.digits(UInt8(port >> 8)))\(Self.digits(UInt8(port & 0xff)))"
    let line = "   0: \(localAddress) 00000000:0000 0A 0:0 00:00000000 00000000 \(user) 0 4711 1"
    return try #require(TCPListener(line: line[...]))
  }

  private static func digits(_ byte: UInt8) -> String {
    (byte < 16 ? "0" : "") + String(byte, radix: 16, uppercase: true)
  }

  @Test("a line of /proc/net/tcp is read, one of a connection is not")
  func lines() throws {
    let line =
      "   1: 6400007F:1CD3 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 "
      + "1837 1 0000000000000000 100 0 0 10 0"
    let socket = try #require(TCPListener(line: line[...]))
    #expect(socket.address == IPAddress("127.0.0.100") && socket.port == 7379)
    #expect(socket.inode == 1837)
    let connection = line.replacing(" 0A ", with: " 01 ")
    #expect(TCPListener(line: connection[...]) == nil)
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

  private static let member = Endpoint(host: "10.0.0.1", port: 7379)
  private static let vip = Endpoint(host: "10.0.0.100", port: 7379)
  private static let (nodeUser, guest): (UInt32, UInt32) = (999, 1000)

  private func chosen(
    _ sockets: [TCPListener], installed: Bool = false, readable: Bool = true,
    as caller: UInt32 = 0
  ) throws -> [Endpoint] {
    let node = MachineCluster.Node(
      endpoint: Self.member, vips: [Self.vip], data: "n1", owner: Self.nodeUser)
    return try MachineCluster(
      sockets: sockets, installed: installed && readable ? node : nil, isInstalled: installed,
      caller: caller, nodeUsers: [0, Self.nodeUser]
    ).endpoints()
  }

  @Test("without an installed node, the local cluster is used, else the node at the usual port")
  func defaultEndpoints() throws {
    let (local, node) = (Endpoint.localCluster, try socket("10.0.0.1", 7379))
    #expect(try chosen([]) == local)
    #expect(try chosen([node]) == [Self.member])
    #expect(try chosen([node, socket("127.0.0.1", 7382)]) == local)
    #expect(try chosen([node, socket("127.0.0.100", 7379)]) == local)
    #expect(try chosen([socket("0.0.0.0", 7379)]) == [Endpoint(host: "127.0.0.1", port: 7379)])
    // The address of another local cluster.
    #expect(try chosen([socket("127.0.0.101", 7379)]) == local)
  }

  @Test("the installed node comes before any local cluster, also while it restarts")
  func installedFirst() throws {
    let node = try ["10.0.0.1", "10.0.0.100"].map { try socket($0, 7379, user: Self.nodeUser) }
    for owner in [0, Self.guest] {
      let others = try [("127.0.0.1", 7381), ("127.0.0.1", 7379), ("127.0.0.100", 7379)].map {
        try socket($0.0, UInt16($0.1), user: owner)
      }
      #expect(try chosen(others + node, installed: true) == [Self.member, Self.vip])
      #expect(try chosen(others + node, installed: true, as: owner) == [Self.member, Self.vip])
      #expect(try chosen(others, installed: true) == [Self.member])
    }
  }

  @Test("the installed node is found at an address that overrides its file")
  func overriddenAddress() throws {
    let sockets = try [
      socket("10.0.0.6", 7379, user: Self.guest), socket("10.0.0.5", 7379, user: Self.nodeUser),
    ]
    #expect(try chosen(sockets, installed: true) == [Endpoint(host: "10.0.0.5", port: 7379)])
  }

  @Test("a configuration that cannot be read is not a machine without a node")
  func unreadableConfiguration() throws {
    let (local, node) = (try socket("127.0.0.1", 7381), try socket("10.0.0.1", 7379))
    #expect(try chosen([local, node], installed: true, readable: false) == [Self.member])
    #expect(throws: CommandFailure.self) { try chosen([local], installed: true, readable: false) }
  }

  @Test("another user's server is never chosen")
  func otherUsers() throws {
    for (address, port) in [("127.0.0.1", 7381), ("127.0.0.100", 7379), ("0.0.0.0", 7379)] {
      let foreign = try socket(address, UInt16(port), user: Self.guest)
      #expect(throws: CommandFailure.self) { try chosen([foreign]) }
      #expect(try !chosen([foreign], as: Self.guest).isEmpty)
    }
    let squatter = try socket("10.0.0.1", 7379, user: Self.guest)
    #expect(throws: CommandFailure.self) { try chosen([squatter], installed: true) }
    let mixed = try [socket("127.0.0.1", 7381), socket("127.0.0.1", 7382, user: Self.guest)]
    #expect(try chosen(mixed) == Endpoint.localCluster.filter { $0.port != 7382 })
  }
}
