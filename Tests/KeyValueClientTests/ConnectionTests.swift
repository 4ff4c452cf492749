import NIOCore
import NIOPosix
import Synchronization
import TestTraits
import Testing

@testable import KeyValueClient

@Suite("One connection", .serialized, .realTime)
struct ConnectionTests {
  /// A request sent on the event loop enters the pipeline immediately; one from another thread is
  /// queued first.
  enum SendingThread: CaseIterable { case loop, offLoop }

  @Test("a request on a closed connection fails instead of hanging")
  func tornDown() async throws {
    for sender in SendingThread.allCases {
      let server = try await ScriptedServer.start { _, _ in .ok("{}") }
      let connection = try await Connection.open(
        server.endpoint, on: MultiThreadedEventLoopGroup.singleton, timeout: .seconds(5)
      ).get()
      connection.close()
      // One event-loop iteration closes the channel, and the next removes its handlers.
      for _ in 1...3 { try await connection.eventLoop.submit {}.get() }
      let failure = try await failure(of: connection, sender)
      guard case .notSent = failure else {
        Issue.record("sent from \(sender): \(failure.map { "\($0)" } ?? "no answer")")
        continue
      }
      #expect(server.requests.isEmpty)
    }
  }

  /// Sends a request and returns its error, or nil if it has not failed within two seconds.
  private func failure(
    of connection: Connection, _ sender: SendingThread
  ) async throws -> HTTPTransportError? {
    let failure = FirstErrorBox()
    let send = { @Sendable in
      connection.send(HTTPRequest(.get, "/v1/kv/k"), timeout: .milliseconds(50)).whenFailure {
        failure.record($0)
      }
    }
    switch sender {
    case .offLoop: send()
    case .loop: connection.eventLoop.execute(send)
    }
    for _ in 1...100 where failure.value == nil { try await Task.sleep(for: .milliseconds(20)) }
    return failure.value
  }

  private final class FirstErrorBox: Sendable {
    private let recorded = Mutex<HTTPTransportError?>(nil)
    var value: HTTPTransportError? { recorded.withLock { $0 } }

    func record(_ error: any Error) {
      recorded.withLock { $0 = $0 ?? error as? HTTPTransportError }
    }
  }
}
