import BinaryCodec
import ClientProtocol
import RaftTypes
import TestTraits
import Testing

@testable import KeyValueClient

@Suite("Downloading a snapshot", .serialized, .realTime)
struct SnapshotStreamTests {
  static let position = LogPosition(term: Term(2), index: LogIndex(9))

  /// The response head for `length` bytes of a snapshot of `size` bytes.
  static func head(_ length: Int, of size: Int) -> String {
    "HTTP/1.1 200 OK\r\nX-Snapshot-Term: 2\r\nX-Snapshot-Index: 9\r\n"
      + "X-Snapshot-Size: \(size)\r\nContent-Length: \(length)\r\n\r\n"
  }

  /// Downloads from a server that performs `action`. Returns the bytes received, any error, and the
  /// request line.
  static func download(
    from offset: UInt64 = 0, _ action: ScriptedServer.Action
  ) async throws -> (bytes: [UInt8], error: ClientError?, line: String) {
    let server = try await ScriptedServer.start { _, _ in action }
    let client = KeyValueClient.of([server])
    var bytes: [UInt8] = []
    var failure: ClientError?
    do {
      try await client.downloadSnapshot(position, from: offset, at: server.endpoint) { part in
        #expect(part.position == position && part.offset == offset + UInt64(bytes.count))
        bytes += part.bytes
      }
    } catch {
      failure = error as? ClientError
      #expect(failure != nil, "\(error)")
    }
    let line = server.requestLines.first ?? ""
    try await server.stop()
    return (bytes, failure, line)
  }

  @Test("requests a snapshot by position and delivers it in order")
  func complete() async throws {
    let text = String(repeating: "snapshot", count: 50_000)
    let (bytes, error, line) = try await Self.download(
      .raw(Self.head(text.utf8.count, of: text.utf8.count) + text))
    #expect(error == nil && bytes == Array(text.utf8))
    #expect(line == "GET /v1/snapshot?term=2&index=9&offset=0")
  }

  @Test("resumes from an offset")
  func offset() async throws {
    let (bytes, error, line) = try await Self.download(
      from: 4, .raw(Self.head(4, of: 8) + "tail"))
    #expect(error == nil && bytes == Array("tail".utf8))
    #expect(line.hasSuffix("offset=4"))
  }

  @Test("an interrupted download keeps the received bytes and is retryable")
  func interrupted() async throws {
    let (bytes, error, _) = try await Self.download(
      .rawThenReset(Self.head(8, of: 8) + "half"))
    #expect(Array("half".utf8).starts(with: bytes))
    #expect(error?.code == .connectionLost && error?.retryable == true)
  }

  @Test("data beyond the announced size is rejected")
  func overlong() async throws {
    let (bytes, error, _) = try await Self.download(.raw(Self.head(8, of: 4) + "too long"))
    #expect(bytes.count <= 4 && error?.code == .connectionLost)
  }

  @Test("a truncated snapshot in a complete HTTP response is rejected")
  func short() async throws {
    let (_, error, _) = try await Self.download(.raw(Self.head(4, of: 8) + "half"))
    #expect(error?.code == .connectionLost)
    #expect(error?.message.contains("4 of 8 bytes") == true)
  }

  @Test("a missing snapshot and missing snapshot headers are errors")
  func refused() async throws {
    let (_, missing, _) = try await Self.download(
      .error(404, "not_found", outcome: "not_applied", retryable: false))
    #expect(missing?.code == .notFound)
    let (bytes, nameless, _) = try await Self.download(.ok("what is this?"))
    #expect(nameless?.code == .connectionLost && bytes.isEmpty)
  }

  @Test("an error from the receiver ends the download and is rethrown")
  func receiverThrows() async throws {
    struct DiskFullError: Error {}
    let server = try await ScriptedServer.start { _, _ in .raw(Self.head(4, of: 4) + "full") }
    let client = KeyValueClient.of([server])
    await #expect(throws: DiskFullError.self) {
      try await client.downloadSnapshot(Self.position, at: server.endpoint) { _ in
        throw DiskFullError()
      }
    }
    try await server.stop()
  }

  @Test("an unreachable server is distinguished from an interrupted download")
  func unreachable() async throws {
    let server = try await ScriptedServer.start { _, _ in .hang }
    try await server.stop()
    let client = KeyValueClient.of([server])
    do {
      try await client.downloadSnapshot(Self.position, at: server.endpoint) { _ in }
      Issue.record("downloaded from nobody")
    } catch {
      let failure = try #require(error as? ClientError)
      #expect(failure.message.contains("cannot connect") && failure.outcome == .notApplied)
    }
  }
}
