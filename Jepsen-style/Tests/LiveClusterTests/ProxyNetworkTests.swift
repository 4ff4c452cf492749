import Faults
import Glibc
import RaftTypes
import TestTraits
import Testing

@testable import LiveCluster

@Suite("The proxy between sockets", .serialized, .realTime)
struct ProxyNetworkTests {
  private let one = NodeID(1)
  private let two = NodeID(2)

  @Test("a one-way cut stops one direction and lets the other pass")
  func oneWayCut() async throws {
    let subnet = try LoopbackSubnet()
    defer { withExtendedLifetime(subnet) {} }
    let host = subnet.host(1)
    let network = try ProxyNetwork([one, two], host: host, seed: 1)
    defer { network.close() }
    let acceptor = try LoopbackSocket.listening(host, 21202)
    let dialer = try LoopbackSocket.connecting(host, 21102)
    defer {
      close(acceptor)
      close(dialer)
    }
    let hello = PeerFrameFixtures.hello(from: 1, inCluster: true)
    try #require(send(dialer, hello, hello.count, 0) == hello.count)
    try #require(ready(acceptor))
    let accepted = try #require(LoopbackSocket.accepted(acceptor))
    defer { close(accepted) }
    #expect(receive(accepted, hello.count) == hello)

    try network.set(.with { $0.isCut = true }, on: NetworkPath(from: one, to: two))
    let (forward, reverse) = (PeerFrameFixtures.raft(1), PeerFrameFixtures.raft(2))
    try #require(send(dialer, forward, forward.count, 0) == forward.count)
    try #require(send(accepted, reverse, reverse.count, 0) == reverse.count)
    // Receiving the reverse frame shows that the proxy's event loop has run.
    #expect(receive(dialer, reverse.count) == reverse)
    #expect(receive(accepted, forward.count, timeout: 50) == [])

    try network.set(.none, on: NetworkPath(from: one, to: two))
    #expect(receive(accepted, forward.count) == forward)
    #expect(try network.effects(on: NetworkPath(from: one, to: two)).cut == 1)
    #expect(try network.effects(on: NetworkPath(from: two, to: one)).cut == 0)
  }

  @Test("a connection to a node that is not listening is closed")
  func targetDown() throws {
    let subnet = try LoopbackSubnet()
    defer { withExtendedLifetime(subnet) {} }
    let host = subnet.host(1)
    let network = try ProxyNetwork([one, two], host: host, seed: 1)
    defer { network.close() }
    let dialer = try LoopbackSocket.connecting(host, 21102)
    defer { close(dialer) }
    let hello = PeerFrameFixtures.hello(from: 1, inCluster: true)
    _ = send(dialer, hello, hello.count, Int32(MSG_NOSIGNAL))
    try #require(ready(dialer))
    var byte: UInt8 = 0
    #expect(recv(dialer, &byte, 1, 0) <= 0)
  }

  private func ready(_ socket: Int32, timeout: Int32 = 10_000) -> Bool {
    var interest = pollfd(fd: socket, events: Int16(POLLIN), revents: 0)
    return poll(&interest, 1, timeout) == 1
  }

  private func receive(_ socket: Int32, _ count: Int, timeout: Int32 = 10_000) -> [UInt8] {
    var bytes: [UInt8] = []
    while bytes.count < count, ready(socket, timeout: timeout) {
      var buffer = [UInt8](repeating: 0, count: count - bytes.count)
      let received = recv(socket, &buffer, buffer.count, 0)
      guard received > 0 else { break }
      bytes += buffer[..<received]
    }
    return bytes
  }
}
