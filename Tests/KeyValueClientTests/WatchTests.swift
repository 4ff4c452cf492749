import ClientProtocol
import Synchronization
import TestTraits
import Testing

@testable import KeyValueClient

/// A watch response that sends these lines and ends cleanly. A TCP reset could discard them before
/// the client reads them.
private func watchResponse(_ lines: String...) -> ScriptedServer.Action {
  let text = lines.map { $0 + "\n" }.joined()
  let size = String(text.utf8.count, radix: 16)
  return .raw(
    "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n\(size)\r\n\(text)\r\n0\r\n\r\n")
}

private func put(_ key: String, at revision: Int, more: Bool = false) -> String {
  """
  {"revision":\(revision),\(more ? #""more":true,"# : "")"events":[{"type":"put","key":"\(key)",\
  "value":"v","create_revision":\(revision),"mod_revision":\(revision),"version":1,"lease":0}]}
  """
}

@Suite(
  "Watches: every change once, whole, in order, whatever happens to the connection", .serialized,
  .realTime)
struct WatchTests {
  @Test("a broken watch resumes on the next node after the last received revision")
  func resumes() async throws {
    let first = try await ScriptedServer.start { _, _ in
      watchResponse(
        #"{"revision":4,"watching":true}"#, put("a", at: 5), #"{"revision":8,"progress":true}"#)
    }
    let second = try await ScriptedServer.start { number, _ in
      number == 0
        ? watchResponse(#"{"revision":8,"watching":true}"#, put("b", at: 9))
        : watchResponse(#"{"revision":9,"watching":true}"#, put("c", at: 11))
    }
    var received: [String] = []
    for try await change in KeyValueClient.of([first, second]).watch(.prefix("x/")) {
      received += change.events.map { "\(change.revision.number) \($0.keyText)" }
      // The first node replays the same response on every reconnect, so stop here.
      if received.count == 3 { break }
    }
    #expect(received.prefix(2) == ["5 a", "9 b"])
    #expect(first.requestLines.first == "GET /v1/watch?prefix=x%2F&progress_ms=2000")
    #expect(
      second.requestLines.first == "GET /v1/watch?prefix=x%2F&from_revision=9&progress_ms=2000")
    #expect(first.requestLines[1].contains("from_revision=10"))
  }

  @Test("a fragmented revision is delivered only when complete")
  func fragmentedRevision() async throws {
    let server = try await ScriptedServer.start { number, _ in
      number == 0
        ? watchResponse(#"{"revision":4,"watching":true}"#, put("lost", at: 5, more: true))
        : watchResponse(
          #"{"revision":4,"watching":true}"#, put("a", at: 5, more: true),
          put("b", at: 5, more: true), put("c", at: 5))
    }
    let client = KeyValueClient.of([server])
    let change = try await client.watch(.all).first { _ in true }
    #expect(change?.events.map(\.keyText) == ["a", "b", "c"])
    #expect(server.requestLines.last?.contains("from_revision=5") == true)
  }

  @Test("a watch from a compacted revision fails without a retry")
  func compacted() async throws {
    let server = try await ScriptedServer.start { _, _ in
      .error(410, "compacted", outcome: "not_applied", retryable: false)
    }
    let error = await failure { () throws(ClientError) in
      var changes = KeyValueClient.of([server]).watch(.all, from: Revision(2)).makeAsyncIterator()
      return try await changes.next()
    }
    #expect(error?.code == .compacted)
    #expect(server.requests.count == 1)
  }

  @Test("a mirror reloads all keys if its revision was compacted")
  func mirror() async throws {
    let page = #"{"items":[\#(ClientFixtures.found)],"count":1,"more":false,"revision":R}"#
    let server = try await ScriptedServer.start { number, request in
      if request.line.hasPrefix("GET /v1/watch") {
        return number < 4
          ? .error(410, "compacted", outcome: "not_applied", retryable: false)
          : watchResponse(#"{"revision":9,"watching":true}"#, put("z", at: 10))
      }
      return .ok(page.replacing("R}", with: number < 3 ? "5}" : "9}"))
    }
    var states: [(UInt64, [String])] = []
    for try await keys in KeyValueClient.of([server]).mirror(.all) {
      states.append((keys.revision.number, keys.all.map(\.keyText)))
      if states.count == 3 { break }
    }
    #expect(states.map(\.0) == [5, 9, 10])
    #expect(states.map(\.1) == [["k"], ["k"], ["k", "z"]])
  }

  @Test("a watch that keeps failing reports the cause once, and then its recovery")
  func outage() async throws {
    let reports = Mutex<[ClientError?]>([])
    let server = try await ScriptedServer.start { _, _ in
      watchResponse(
        #"{"revision":4,"watching":true}"#,
        reports.withLock(\.isEmpty) ? "no JSON" : put("a", at: 5))
    }
    var configuration = KeyValueClient.of([server], deadline: .milliseconds(500)).configuration
    configuration.onOutage = { error in reports.withLock { $0.append(error) } }
    let change = try await KeyValueClient(configuration).watch(.all).first { _ in true }
    #expect(change?.revision == Revision(5))
    #expect(reports.withLock { $0.map { $0?.code } } == [.connectionLost, nil])
  }

  @Test("rejected handshakes end a watch only while no node accepts the client")
  func rejections() {
    let (endpoint, start) = (Endpoint(host: "a", port: 1), ContinuousClock.now)
    let rejected = RequestAttemptError(.tlsRejected("expired"), at: endpoint)
    let down = RequestAttemptError(.notSent("refused"), at: endpoint)
    let leaderless = RequestAttemptError(
      streamError: ClientError(.noQuorum, "", outcome: .notApplied, retryable: true))
    func givesUp(_ failures: [RequestAttemptError]) -> Bool {
      var outage = OutageTracker(ClientConfiguration(deadline: .seconds(1)))
      return (0..<60).contains {
        outage.record(failures[$0 % failures.count], at: start + .seconds($0))
      }
    }
    #expect(givesUp([rejected, down]))
    #expect(!givesUp([down]))
    #expect(!givesUp([rejected, leaderless]))
  }

  @Test("a watch ends with its task")
  func cancelled() async throws {
    let server = try await ScriptedServer.start { _, _ in .hang }
    let client = KeyValueClient.of([server])
    let watching = Task {
      for try await _ in client.watch(.all) {}
      return true
    }
    while server.requests.isEmpty { await Task.yield() }
    watching.cancel()
    #expect(try await watching.value)
  }
}
