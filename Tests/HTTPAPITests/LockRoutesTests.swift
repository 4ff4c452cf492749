import BinaryCodec
import ClientProtocol
import KeyValueStore
import NIOCore
import Testing

@testable import HTTPAPI

@Suite("Locks and elections")
struct LockRoutesTests {
  private let node = FakeNode()
  private let http: EmbeddedHTTPConnection
  private var backend = StoreBackend()

  init() throws { http = try EmbeddedHTTPConnection(node) }

  private mutating func send(
    _ method: String, _ target: String, _ body: String = "", header: String = "X-None: 1"
  ) throws -> ParsedResponse {
    try http.request(method, target, header, body: Array(body.utf8))
    backend.serve(http)
    return try http.response()
  }

  private mutating func token(_ response: ParsedResponse) throws -> String {
    #expect(response.status == 200)
    return try #require(response.field("token"))
  }

  @Test("a free lock is granted immediately, even without a wait time")
  mutating func free() throws {
    let response = try send("POST", "/v1/locks/job", #"{"ttl":"10s"}"#)
    let lease = try #require(response.field("lease"))
    #expect(response.text == #"{"name":"job","token":2,"lease":\#(lease),"ttl_ms":10000}"#)
    let held = try send("POST", "/v1/locks/job", #"{"ttl":"10s"}"#)
    #expect(held.status == 409 && held.field("error", "code") == "locked")
    #expect(
      try send("GET", "/v1/locks/job").text
        == #"{"holders":[{"token":2,"lease":\#(lease),"value":""}],"waiting":[]}"#)
    #expect(try send("DELETE", "/v1/locks/job?token=3").status == 412)
    #expect(try send("DELETE", "/v1/locks/job?token=2").status == 200)
    #expect(try send("POST", "/v1/locks/job", #"{"ttl":"10s"}"#).status == 200)
  }

  @Test("a waiter gets the lock on release, or 409 on timeout")
  mutating func waiting() throws {
    let token = try token(try send("POST", "/v1/locks/job", #"{"ttl":"10s"}"#))
    let (second, third) = (try http.openAnother(), try http.openAnother())
    let body = Array(#"{"ttl":"10s","wait":"30s"}"#.utf8)
    for waiting in [second, third] {
      try waiting.request("POST", "/v1/locks/job", body: body)
      backend.serve(waiting)
      #expect(try waiting.writes().isEmpty)
    }
    #expect(try send("DELETE", "/v1/locks/job?token=\(token)").status == 200)
    backend.notifyWaiters(second)
    let next = try second.response()
    #expect(next.status == 200 && next.field("token") != token)
    #expect(try third.writes().isEmpty)
    third.advance(.seconds(31))
    backend.serve(third)
    #expect(try third.response().status == 409)
    // The timed-out waiter has been removed from the queue.
    #expect(try send("GET", "/v1/locks/job").text.hasSuffix(#""waiting":[]}"#))
  }

  @Test("a disconnected waiter leaves the queue unless it sent an Idempotency-Key")
  mutating func disconnect() throws {
    _ = try send("POST", "/v1/locks/job", #"{"ttl":"10s"}"#)
    let body = Array(#"{"ttl":"10s","wait":"30s"}"#.utf8)
    for (header, remaining) in [("X-None: 1", 1), ("Idempotency-Key: k", 2)] {
      let waiting = try http.openAnother()
      try waiting.request("POST", "/v1/locks/job", header, body: body)
      backend.serve(waiting)
      waiting.channel.close(promise: nil)
      backend.serve(waiting)
      let waiters = try backend.store.read(RangeQuery(range: .prefix(Bytes("job/".utf8))))
      #expect(waiters.count == remaining)
    }
    _ = try send("DELETE", "/v1/locks/job?token=2")
    let again = try send(
      "POST", "/v1/locks/job", String(decoding: body, as: UTF8.self), header: "Idempotency-Key: k")
    #expect(again.status == 200 && again.field("token") == "5")
    let other = try send(
      "POST", "/v1/locks/another", #"{"ttl":"10s"}"#, header: "Idempotency-Key: k")
    #expect(other.status == 422)
  }

  @Test("a change of leaders does not end a wait")
  mutating func failover() throws {
    try http.request("POST", "/v1/locks/job", body: Array(#"{"ttl":"10s"}"#.utf8))
    http.run()
    http.node.reply(.failed(.connectionLost, outcome: .unknown))
    http.run()
    #expect(http.node.pendingCalls.isEmpty)
    http.advance(.milliseconds(200))
    backend.serve(http)
    #expect(try http.response().status == 200)
  }

  @Test("an ordinary key that blocks a lock is named", arguments: [1, 2])
  mutating func blockingKey(slots: Int) throws {
    #expect(try send("PUT", "/v1/kv/job/state", "x").status == 200)
    let blocked = try send("POST", "/v1/locks/job", #"{"ttl":"10s","slots":\#(slots)}"#)
    #expect(blocked.status == 409 && blocked.field("error", "code") == "locked")
    #expect(blocked.field("error", "message")?.contains("'job/state' blocks the lock") == true)
  }

  @Test("locks with nested names are independent")
  mutating func names() throws {
    #expect(try send("POST", "/v1/locks/a%2Fb", #"{"ttl":"10s"}"#).status == 200)
    let token = try token(try send("POST", "/v1/locks/a", #"{"ttl":"10s"}"#))
    #expect(try send("PUT", "/v1/kv/x", "1", header: "If-Lock: a@\(token)").status == 200)
    #expect(try send("PUT", "/v1/kv/x", "1", header: "If-Lock: a%2Fb@2").status == 200)
    let lost = try send("PUT", "/v1/kv/x", "1", header: "If-Lock: a@2")
    #expect(lost.status == 412 && lost.field("error", "code") == "lock_lost")
  }

  @Test("a semaphore has as many holders as slots")
  mutating func slots() throws {
    let body = #"{"ttl":"10s","slots":2}"#
    #expect(try send("POST", "/v1/locks/s", body).status == 200)
    #expect(try send("POST", "/v1/locks/s", body).status == 200)
    #expect(try send("POST", "/v1/locks/s", body).status == 409)
    #expect(try send("POST", "/v1/locks/s", #"{"ttl":"10s","slots":3}"#).status == 409)
    // This value would be parsed as a slot count and admit other holders.
    #expect(try send("POST", "/v1/locks/t", #"{"ttl":"10s","value":"slots=2"}"#).status == 400)
  }

  @Test("an election has one winner, which can update its value and resign")
  mutating func election() throws {
    #expect(try send("GET", "/v1/elections/e").status == 404)
    let won = try send("POST", "/v1/elections/e", #"{"value":"a","ttl":"10s"}"#)
    let lease = try #require(won.field("lease"))
    #expect(won.text == #"{"name":"e","value":"a","token":2,"lease":\#(lease),"ttl_ms":10000}"#)
    #expect(try send("POST", "/v1/elections/e", #"{"value":"b","ttl":"10s"}"#).status == 409)
    let leader = #"{"name":"e","value":"a","token":2,"lease":\#(lease)}"#
    #expect(try send("GET", "/v1/elections/e").text == leader)
    let again = leader.replacing("\"a\"", with: "\"c\"")
    #expect(try send("PUT", "/v1/elections/e?token=2", #"{"value":"c"}"#).text == again)
    #expect(try send("GET", "/v1/elections/e").text == again)
    #expect(try send("PUT", "/v1/elections/e?token=1", #"{"value":"d"}"#).status == 412)
    #expect(try send("PUT", "/v1/elections/e", #"{"value":"d"}"#).status == 400)
    #expect(try send("DELETE", "/v1/elections/e?token=2").status == 200)
    #expect(try send("GET", "/v1/elections/e").status == 404)
    #expect(try send("PUT", "/v1/elections/e?token=2", #"{"value":"d"}"#).status == 412)
  }

  @Test("an election watch reports each new leader and the absence of a leader")
  mutating func observed() throws {
    let name = Bytes("e".utf8)
    func candidate(_ lease: UInt64, _ value: String) -> KeyValue {
      KeyValue(
        key: Bytes("e/\(lease)".utf8), value: Bytes(value.utf8), createRevision: Revision(lease),
        modRevision: Revision(lease), version: 1, lease: LeaseID(lease))
    }
    func text() throws -> String {
      String(decoding: try http.writes().flatMap { $0 }, as: UTF8.self)
    }
    func emit(_ revision: UInt64, _ events: KeyEvent...) {
      let change = RevisionEvents(revision: Revision(revision), events: events)
      node.subscriptions.last?.emit(
        .reply(ClientReply(header: node.header, body: .changes([change]))))
    }
    try http.request("GET", "/v1/elections/e/watch")
    #expect(node.query == RangeQuery(range: .prefix(name + "/".utf8)))
    node.reply(.found([candidate(7, "b"), candidate(5, "a")]))
    #expect(try text().contains(#"{"name":"e","value":"a","token":5,"lease":5}"# + "\n\r\n"))
    guard case .watch(let watch)? = node.subscriptions.last?.call.request else {
      Issue.record("it does not go on")
      return
    }
    #expect(watch.from == Revision(41))
    // A candidate that queues after the others does not change the leader.
    emit(42, KeyEvent(.put(candidate(9, "c"))))
    #expect(try text().isEmpty)
    emit(43, KeyEvent(.delete(key: candidate(5, "a").key)))
    #expect(try text().contains(#"{"name":"e","value":"b","token":7,"lease":7}"#))
    emit(
      44, KeyEvent(.delete(key: candidate(7, "b").key)),
      KeyEvent(.delete(key: candidate(9, "c").key)))
    #expect(try text().contains(#"{"name":"e","value":null,"token":null,"lease":null}"#))
  }
}
