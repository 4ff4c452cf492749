import ClientProtocol
import Glibc
import KeyValueClient
import RaftTypes
import TestTraits
import Testing

@testable import ClusterAdmin
@testable import kvctl

/// A server that sends a fixed response on every connection and then closes it.
private final class CannedServer: Sendable {
  let endpoint: Endpoint
  private let listener: CInt

  struct BindError: Error { let code: CInt }

  init(_ reply: String) throws {
    let listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
    var size = socklen_t(MemoryLayout<sockaddr_in>.size)
    let isBound = withUnsafeMutablePointer(to: &address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { any in
        bind(listener, any, size) == 0 && listen(listener, 8) == 0
          && getsockname(listener, any, &size) == 0
      }
    }
    guard isBound else { throw BindError(code: errno) }
    self.listener = listener
    endpoint = Endpoint(host: "127.0.0.1", port: UInt16(bigEndian: address.sin_port))
    let bytes = Array(reply.utf8)
    Task.detached {
      while true {
        let client = accept(listener, nil, nil)
        guard client >= 0 else { return }
        var request = [UInt8](repeating: 0, count: 4096)
        _ = read(client, &request, request.count)
        _ = write(client, bytes, bytes.count)
        close(client)
      }
    }
  }

  /// Stops listening, so that connections are refused.
  func stop() { shutdown(listener, Int32(SHUT_RDWR)) }

  deinit {
    stop()
    close(listener)
  }
}

@Suite("kvctl snapshot save: the download", .serialized, .realTime, .timeLimit(.minutes(1)))
struct SnapshotDownloadTests {
  private static let position = LogPosition(term: Term(2), index: LogIndex(9))

  private static func reply(_ body: String) -> String {
    "HTTP/1.1 200 OK\r\nX-Snapshot-Term: 2\r\nX-Snapshot-Index: 9\r\n"
      + "X-Snapshot-Size: \(body.utf8.count)\r\nContent-Length: \(body.utf8.count)\r\n\r\n"
      + body
  }

  /// Downloads with a retry timeout of zero and returns the received text.
  private func download(_ servers: [CannedServer]) async throws -> String {
    let file = try TemporaryFile("")
    let target = try StagedSnapshotFile(try OutputDestination(file.path))
    let endpoints = servers.map(\.endpoint)
    let client = KeyValueClient(ClientConfiguration(endpoints: endpoints))
    var download = SnapshotDownload(
      client, .exactly(Self.position), from: endpoints, to: target, timeout: .zero)
    try await download.run()
    let bytes = try InputFile(file.path + ".partial").readAll(limit: 100)
    target.cancel()
    return String(decoding: bytes, as: UTF8.self)
  }

  @Test("tries the next node even after the timeout has elapsed")
  func nextSource() async throws {
    let stopped = try CannedServer("")
    stopped.stop()
    let server = try CannedServer(Self.reply("snapshot"))
    #expect(try await download([stopped, server]) == "snapshot")
    await #expect(throws: ClientError.self) { _ = try await download([stopped, stopped]) }
  }

  @Test("fails instead of hanging if a node sends nothing")
  func emptySnapshot() async throws {
    let server = try CannedServer(Self.reply(""))
    // The exact error depends on which side closes the connection first.
    await #expect(throws: (any Error).self) { _ = try await download([server]) }
  }
}
