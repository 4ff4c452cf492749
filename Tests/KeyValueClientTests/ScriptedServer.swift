import NIOCore
import NIOPosix
import Synchronization

@testable import KeyValueClient

/// A mock HTTP server whose responses come from a closure. It writes raw bytes, so tests can
/// violate HTTP in any way.
final class ScriptedServer: Sendable {
  enum Action: Sendable {
    /// Sends the bytes verbatim.
    case raw(String)
    /// Sends the bytes, then resets the connection.
    case rawThenReset(String)
    /// Sends a complete response with `Content-Length`.
    case reply(Int, String, headers: [String])
    /// Performs the action after a delay.
    indirect case delayed(TimeAmount, Action)
    /// Never responds.
    case hang
    /// Sends a response with a filler body of `bytes` bytes.
    case huge(bytes: Int)

    static func ok(_ body: String) -> Action { .reply(200, body, headers: []) }
    static func error(
      _ status: Int, _ code: String, outcome: String, retryable: Bool = true,
      leader: Endpoint? = nil, headers: [String] = []
    ) -> Action {
      let hint = leader.map { #"{"id":1,"client":"\#($0)"}"# } ?? "null"
      let body = """
        {"error":{"code":"\(code)","message":"scripted","outcome":"\(outcome)",\
        "retryable":\(retryable),"leader":\(hint)}}
        """
      return .reply(status, body, headers: headers)
    }
  }

  struct ReceivedRequest: Sendable {
    /// The request line without the HTTP version: `METHOD target`.
    let line: String
    let text: String
    let connection: Int
  }

  private struct State {
    var requests: [ReceivedRequest] = []
    var connections = 0
  }
  private let state = Mutex(State())
  private let script: @Sendable (Int, ReceivedRequest) -> Action
  private let channel = Mutex<(any Channel)?>(nil)
  let endpoint: Endpoint

  /// - Parameter script: Maps a request and its zero-based number to an action.
  static func start(
    _ script: @escaping @Sendable (Int, ReceivedRequest) -> Action
  ) async throws -> ScriptedServer {
    let box = ScriptedServerBox()
    let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .serverChannelOption(ChannelOptions.socketOption(.so_reuseaddr), value: 1)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.addHandler(ScriptedServerHandler(box))
        }
      }
      .bind(host: "127.0.0.1", port: 0).get()
    let port = UInt16(channel.localAddress?.port ?? 0)
    let server = ScriptedServer(Endpoint(host: "127.0.0.1", port: port), script)
    server.channel.withLock { $0 = channel }
    box.server.withLock { $0 = server }
    return server
  }

  private init(_ endpoint: Endpoint, _ script: @escaping @Sendable (Int, ReceivedRequest) -> Action)
  {
    self.endpoint = endpoint
    self.script = script
  }

  var requests: [ReceivedRequest] { state.withLock(\.requests) }
  var requestLines: [String] { requests.map(\.line) }
  /// The number of requests other than GET.
  var writeCount: Int { requestLines.count { !$0.hasPrefix("GET") } }

  func stop() async throws {
    guard let channel = channel.withLock({ $0 }) else { return }
    try await channel.close()
  }

  func newConnection() -> Int {
    state.withLock { state in
      state.connections += 1
      return state.connections
    }
  }

  func action(on text: String, connection: Int) -> Action {
    let words = text.prefix { !$0.isNewline }.split(separator: " ")
    let request = ReceivedRequest(
      line: words.prefix(2).joined(separator: " "), text: text, connection: connection)
    let number = state.withLock { state in
      state.requests.append(request)
      return state.requests.count - 1
    }
    return script(number, request)
  }
}

/// Gives handlers access to their server, which can be created only after the port is bound.
final class ScriptedServerBox: Sendable {
  let server = Mutex<ScriptedServer?>(nil)
}
