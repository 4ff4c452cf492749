internal import BinaryCodec
package import ClientProtocol
internal import HTTPAPI
internal import KeyValueStore
internal import NIOCore
internal import NIOPosix
internal import RaftTypes

/// A real HTTP server in front of a real store, without Raft, for testing clients.
package final class ServedStore: Sendable {
  /// The outcome that the server simulates for a request.
  package enum ScriptedOutcome: Sendable {
    case delivered
    /// The request is applied, but its outcome is reported as unknown, as if the leader had crashed
    /// after the commit.
    case unknown
    /// The request is rejected without being applied.
    case rejected(ClientError.Code, retryable: Bool = true)
    case neverSent
    /// The request gets this reply without being applied.
    case replied(ClientReply.Body)
  }

  package let port: UInt16
  private let loop: any EventLoop
  private let listeners: NIOLoopBound<ClientListeners>
  private let node: NIOLoopBound<InMemoryNode>

  private init(
    _ port: Int, _ loop: any EventLoop, _ listeners: NIOLoopBound<ClientListeners>,
    _ node: NIOLoopBound<InMemoryNode>
  ) {
    self.port = UInt16(clamping: port)
    self.loop = loop
    self.listeners = listeners
    self.node = node
  }

  /// - Parameter outcome: Returns the outcome for the request with the given zero-based index.
  package static func start(
    outcome: @escaping @Sendable (Int) -> ScriptedOutcome = { _ in .delivered }
  ) async throws -> ServedStore {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let (listeners, node) = try await loop.submit {
      let node = InMemoryNode(outcome)
      let listeners = ClientListeners(serving: HTTPServer(on: loop, port: node))
      listeners.start()
      return (NIOLoopBound(listeners, eventLoop: loop), NIOLoopBound(node, eventLoop: loop))
    }.get()
    let bindAddress = try SocketAddress(ipAddress: "127.0.0.1", port: 0)
    let address = try await loop.flatSubmit { listeners.value.listen(on: bindAddress) }.get()
    return ServedStore(address.port ?? 0, loop, listeners, node)
  }

  /// The number of requests that reached the node.
  package var requestCount: Int {
    get async throws {
      let node = node
      return try await loop.submit { node.value.requestCount }.get()
    }
  }
}
