import ClientProtocol
import Glibc
import NIOCore
import NIOPosix
import NetworkTypes
import Synchronization
import TestTraits
import Testing

@testable import AddressRuntime

@Suite("TCP checks", .realTime)
struct NetworkCheckTests {
  private final class Counter: Sendable {
    let connections = Atomic(0)
  }

  @Test("a server sees no connection, and is found down once it stops", arguments: [0, 5])
  func unseen(deferredAcceptSeconds: Int) async throws {
    let (loop, counter) = (MultiThreadedEventLoopGroup.singleton.next(), Counter())
    let server = try await ServerBootstrap(group: loop)
      .serverChannelOption(
        .tcpOption(.init(rawValue: TCP_DEFER_ACCEPT)), value: deferredAcceptSeconds
      )
      .childChannelInitializer { channel in
        counter.connections.add(1, ordering: .relaxed)
        return channel.close()
      }.bind(host: "127.0.0.1", port: 0).get()
    let probe = HealthCheck.Probe.tcp(
      try #require(IPAddress("127.0.0.1")), port: UInt16(try #require(server.localAddress?.port)))
    func failure() async -> String? {
      await withCheckedContinuation { result in
        loop.execute { NetworkCheck { result.resume(returning: $0) }.start(probe, on: loop) }
      }
    }
    for _ in 0..<100 { #expect(await failure() == nil) }
    // Longer than the kernel delays an ACK.
    try await Task.sleep(for: .milliseconds(300))
    let seen = counter.connections.load(ordering: .relaxed)
    #expect(seen == 0)
    try await server.close()
    #expect(await failure()?.contains("refused") == true)
  }
}
