import BinaryCodec
import ClientProtocol
import Testing

@testable import HTTPAPI

@Suite("/v1/watch, and waiting for a key")
struct WatchRoutesTests {
  private let node = FakeNode()
  private let http: EmbeddedHTTPConnection

  init() throws { http = try EmbeddedHTTPConnection(node) }

  private var query: WatchQuery? {
    guard case .watch(let query)? = node.subscriptions.last?.call.request else { return nil }
    return query
  }

  private func text() throws -> String {
    String(decoding: try http.writes().flatMap { $0 }, as: UTF8.self)
  }

  private func emit(_ body: ClientReply.Body) {
    node.subscriptions.last?.emit(.reply(ClientReply(header: node.header, body: body)))
  }

  private static let changes = ClientReply.Body.changes([
    RevisionEvents(revision: Revision(7), events: [KeyEvent(.put(.example("a")))], isPart: true),
    RevisionEvents(revision: Revision(7), events: [KeyEvent(.delete(key: Bytes("b".utf8)))]),
  ])

  @Test("a watch sends an initial line, one line per revision, and progress lines")
  func lines() throws {
    try http.request("GET", "/v1/watch?prefix=a&from_revision=7")
    #expect(query == WatchQuery(range: .prefix(Bytes("a".utf8)), from: Revision(7)))
    emit(.watching(from: Revision(6)))
    let initial = try text()
    #expect(initial.contains("Content-Type: application/x-ndjson\r\n"))
    #expect(initial.contains("{\"revision\":6,\"watching\":true}\n"))
    emit(Self.changes)
    let lines = try text()
    let put = #"{"type":"put","key":"a","value":"v","create_revision":5,"mod_revision":9,"#
    #expect(lines.contains(#"{"revision":7,"more":true,"events":["# + put))
    #expect(lines.contains(#"{"revision":7,"events":[{"type":"delete","key":"b"}]}"# + "\n"))
    emit(.progress(Revision(9)))
    #expect(try text().contains("{\"revision\":9,\"progress\":true}\n"))
  }

  @Test("a watch at the VIP announces that its connection closes", arguments: [true, false])
  func persistence(isVirtual: Bool) throws {
    http.listener.isVirtual = isVirtual
    try http.request("GET", "/v1/watch?prefix=a")
    emit(.watching(from: Revision(6)))
    #expect(try text().contains("Connection: close\r\n") == isVirtual)
  }

  @Test("a watch has no timeout unless the client sets one")
  func timeout() throws {
    try http.request("GET", "/v1/watch?key=a")
    #expect(node.subscriptions.last?.call.timeoutMilliseconds == .max)
    let other = try http.openAnother()
    try other.request("GET", "/v1/watch?key=a&timeout_ms=500")
    #expect(node.subscriptions.last?.call.timeoutMilliseconds == 500)
  }

  @Test("a start revision ahead of the cluster is rejected, but not one ahead of this node")
  func future() throws {
    for (newest, status) in [(41, 400), (99, 200)] as [(UInt64, Int)] {
      let client = try http.openAnother()
      try client.request("GET", "/v1/watch?key=a&from_revision=100")
      let pending = node.pendingCalls.removeFirst()
      #expect(node.subscriptions.isEmpty)
      let header = ReplyHeader(
        node: node.header.node, term: node.header.term, index: node.header.index,
        revision: Revision(newest))
      pending.receiver.deliver(
        ClientReply(header: header, body: .progress(Revision(newest))), tag: pending.tag)
      if status == 200 {
        #expect(query?.from == Revision(100))
      } else {
        let rejected = try client.response()
        #expect(rejected.status == 400 && rejected.field("error", "code") == "future_revision")
      }
    }
  }

  @Test("Last-Event-ID resumes after the last complete revision")
  func events() throws {
    try http.request(
      "GET", "/v1/watch?key=a&from_revision=2", "Accept: text/event-stream", "Last-Event-ID: 6")
    #expect(query?.from == Revision(7))
    emit(.watching(from: Revision(6)))
    #expect(try text().contains("id: 6\ndata: {\"revision\":6,\"watching\":true}\n\n"))
    emit(Self.changes)
    let events = try text().components(of: "\n\n")
    #expect(!events[0].contains("id: ") && events[1].contains("id: 7\n"))
  }

  @Test(
    "invalid watch parameters are rejected",
    arguments: [
      "key=a&prefix=b", "key=", "key=a&key=b", "from_revision=0", "puts_only&deletes_only",
      "from_revision=18446744073709551615", "progress_ms=0", "revision=7",
    ])
  func rejected(_ query: String) throws {
    try http.request("GET", "/v1/watch?" + query)
    #expect(try http.response().status == 400)
  }

  @Test(
    "a Last-Event-ID that is not a revision is ignored",
    arguments: ["x", "9999999999999999999"])
  func invalidLastEventID(_ id: String) throws {
    try http.request("GET", "/v1/watch?from_revision=3", "Last-Event-ID: \(id)")
    #expect(query?.from == Revision(3))
  }

  @Test("a long poll returns the key when it changes, or 304 on timeout")
  func wait() throws {
    try http.request("GET", "/v1/kv/a?after=8&wait=30s")
    let call = try #require(node.subscriptions.last?.call)
    #expect(call.timeoutMilliseconds == 30_000)
    #expect(call.request == .awaitChange(RangeQuery(range: .key([0x61])), after: Revision(8)))
    emit(.found([.example("a")]))
    #expect(try http.response().field("mod_revision") == "9")
    try http.request("GET", "/v1/kv/a?after=9&wait=30s")
    emit(.progress(Revision(40)))
    let unchanged = try http.response()
    #expect(unchanged.status == 304 && unchanged.headers["x-revision"] == "40")
    try http.request("GET", "/v1/kv/a?after=18446744073709551615")
    #expect(try http.response().status == 400)
  }

  @Test("several keys are read at one revision")
  func keys() throws {
    try http.request("GET", "/v1/kv?key=b&key=a&consistency=stale")
    let keys = [Bytes("b".utf8), Bytes("a".utf8)]
    #expect(node.pendingCalls.first?.call.request == .examine(.keys(keys), .stale))
    let found = RangeResult(
      items: [.example("a")], count: 1, more: false, readRevision: Revision(40))
    node.reply(.found(.keys(found)))
    #expect(
      try http.response().text.hasPrefix(
        #"{"revision":40,"count":1,"more":false,"items":[{"key":"a","#)
    )
    for query in ["key=a&prefix=b", "key=a&revision=3", "key=", "key=a&limit=1"] {
      try http.request("GET", "/v1/kv?" + query)
      #expect(try http.response().status == 400)
    }
  }
}

extension String {
  fileprivate func components(of separator: String) -> [Substring] { split(separator: separator) }
}
