import AddressHosting
import Glibc
import GuardProtocol
import NIOCore
import NIOPosix
import TestTraits
import Testing

@testable import AddressRuntime

@Suite("A supervisor's protocol version", .realTime, .timeLimit(.minutes(1)))
struct GuardTransportTests {
  /// Reopens the channel whenever it closes, as `GuardClient` does.
  private static func connect(to path: String, on loop: any EventLoop) -> GuardTransport {
    let transport = GuardTransport(guardSocket: "", unitSocket: { _ in path }, on: loop)
    transport.onEvent = { [unowned transport] in
      guard case .closed(let channel, _) = $0, channel < 20 else { return }
      transport.close(channel)
      transport.open(channel + 1, .unit("web.service"), .probe)
      transport.flush()
    }
    transport.onEvent(.closed(0, reason: ""))
    return transport
  }

  @Test("is 1 after ignored handshakes, not after refused connections, and 2 after an upgrade")
  func fallback() async throws {
    let path = "/tmp/quoin-supervisor-\(getpid()).sock"
    let supervisor = try FakeGuard(at: path)
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let transport = try await loop.submit {
      NIOLoopBound(Self.connect(to: path, on: loop), eventLoop: loop)
    }.get()
    for (version, replies) in [(2, false), (2, false), (1, true), (2, false), (2, true), (2, true)]
    {
      // systemd refuses connections while the previous supervisor is exiting.
      for _ in 0..<2 {
        try supervisor.accept()
        try await loop.submit {}.get()
        supervisor.disconnect()
      }
      try supervisor.accept()
      #expect(try supervisor.receive() == .probe)
      #expect((supervisor.channel == nil ? 1 : 2) == version)
      if replies { supervisor.send(.detected(nil)) }
      supervisor.disconnect()
    }
    try await loop.submit { transport.value.closeAll() }.get()
  }
}
