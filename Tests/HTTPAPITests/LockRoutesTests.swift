import BinaryCodec
import ClientProtocol
import KeyValueStore
import NIOCore
import Testing

@testable import HTTPAPI

@Suite("Locks and elections")
struct LockRoutesTests {
  private let node = FakeNode()
  private let talk: Conversation
  private var served = Served()

  init() throws { talk = try Conversation(node) }

  private mutating func ask(
    _ method: String, _ target: String, _ body: String = "", header: String = "X-None: 1"
  ) throws -> Response {
    try talk.request(method, target, header, body: Array(body.utf8))
    served.answer(talk)
    return try talk.response()
  }

  private mutating func token(_ response: Response) throws -> String {
    #expect(response.status == 200)
    return try #require(response.member("token"))
  }

  @Test("a free lock is granted at once, also to who does not wait")
  mutating func free() throws {
    let answer = try ask("POST", "/v1/locks/job", #"{"ttl":"10s"}"#)
    let lease = try #require(answer.member("lease"))
    #expect(answer.text == #"{"name":"job","token":2,"lease":\#(lease),"ttl_ms":10000}"#)
    let held = try ask("POST", "/v1/locks/job", #"{"ttl":"10s"}"#)
    #expect(held.status == 409 && held.member("error", "code") == "locked")
    #expect(
      try ask("GET", "/v1/locks/job").text
        == #"{"holders":[{"token":2,"lease":\#(lease),"value":""}],"waiting":[]}"#)
    #expect(try ask("DELETE", "/v1/locks/job?token=3").status == 412)
    #expect(try ask("DELETE", "/v1/locks/job?token=2").status == 200)
    #expect(try ask("POST", "/v1/locks/job", #"{"ttl":"10s"}"#).status == 200)
  }

  @Test("who waits gets it when it is given back, or 409 when the wait is over")
  mutating func waiting() throws {
    let token = try token(try ask("POST", "/v1/locks/job", #"{"ttl":"10s"}"#))
    let (second, third) = (try talk.another(), try talk.another())
    let wish = Array(#"{"ttl":"10s","wait":"30s"}"#.utf8)
    for waiting in [second, third] {
      try waiting.request("POST", "/v1/locks/job", body: wish)
      served.answer(waiting)
      #expect(try waiting.writes().isEmpty)
    }
    #expect(try ask("DELETE", "/v1/locks/job?token=\(token)").status == 200)
    served.wake(second)
    let next = try second.response()
    #expect(next.status == 200 && next.member("token") != token)
    #expect(try third.writes().isEmpty)
    third.pass(.seconds(31))
    served.answer(third)
    #expect(try third.response().status == 409)
    // Its place went with it.
    #expect(try ask("GET", "/v1/locks/job").text.hasSuffix(#""waiting":[]}"#))
  }

  @Test("who hangs up leaves the queue; who named the request finds the place again")
  mutating func hangUp() throws {
    _ = try ask("POST", "/v1/locks/job", #"{"ttl":"10s"}"#)
    let wish = Array(#"{"ttl":"10s","wait":"30s"}"#.utf8)
    for (header, left) in [("X-None: 1", 1), ("Idempotency-Key: k", 2)] {
      let waiting = try talk.another()
      try waiting.request("POST", "/v1/locks/job", header, body: wish)
      served.answer(waiting)
      waiting.channel.close(promise: nil)
      served.answer(waiting)
      let places = try served.store.read(RangeQuery(range: .prefix(Bytes("job/".utf8))))
      #expect(places.count == left)
    }
    _ = try ask("DELETE", "/v1/locks/job?token=2")
    let again = try ask(
      "POST", "/v1/locks/job", String(decoding: wish, as: UTF8.self), header: "Idempotency-Key: k")
    #expect(again.status == 200 && again.member("token") == "5")
    let other = try ask(
      "POST", "/v1/locks/another", #"{"ttl":"10s"}"#, header: "Idempotency-Key: k")
    #expect(other.status == 422)
  }

  @Test("a change of leaders does not end a wait")
  mutating func failover() throws {
    try talk.request("POST", "/v1/locks/job", body: Array(#"{"ttl":"10s"}"#.utf8))
    talk.run()
    talk.node.reply(.failed(.connectionLost, outcome: .unknown))
    talk.run()
    #expect(talk.node.asked.isEmpty)
    talk.pass(.milliseconds(200))
    served.answer(talk)
    #expect(try talk.response().status == 200)
  }

  @Test("an ordinary key that blocks a lock is named", arguments: [1, 2])
  mutating func obstacle(slots: Int) throws {
    #expect(try ask("PUT", "/v1/kv/job/state", "x").status == 200)
    let blocked = try ask("POST", "/v1/locks/job", #"{"ttl":"10s","slots":\#(slots)}"#)
    #expect(blocked.status == 409 && blocked.member("error", "code") == "locked")
    #expect(blocked.member("error", "message")?.contains("'job/state' blocks the lock") == true)
  }

  @Test("a lock below another's name is another lock")
  mutating func names() throws {
    #expect(try ask("POST", "/v1/locks/a%2Fb", #"{"ttl":"10s"}"#).status == 200)
    let token = try token(try ask("POST", "/v1/locks/a", #"{"ttl":"10s"}"#))
    #expect(try ask("PUT", "/v1/kv/x", "1", header: "If-Lock: a@\(token)").status == 200)
    #expect(try ask("PUT", "/v1/kv/x", "1", header: "If-Lock: a%2Fb@2").status == 200)
    let lost = try ask("PUT", "/v1/kv/x", "1", header: "If-Lock: a@2")
    #expect(lost.status == 412 && lost.member("error", "code") == "lock_lost")
  }

  @Test("a semaphore has as many holders as slots")
  mutating func slots() throws {
    let wish = #"{"ttl":"10s","slots":2}"#
    #expect(try ask("POST", "/v1/locks/s", wish).status == 200)
    #expect(try ask("POST", "/v1/locks/s", wish).status == 200)
    #expect(try ask("POST", "/v1/locks/s", wish).status == 409)
    #expect(try ask("POST", "/v1/locks/s", #"{"ttl":"10s","slots":3}"#).status == 409)
    // It would let others in.
    #expect(try ask("POST", "/v1/locks/t", #"{"ttl":"10s","value":"slots=2"}"#).status == 400)
  }

  @Test("an election has one winner, who may say something else of itself and resign")
  mutating func election() throws {
    #expect(try ask("GET", "/v1/elections/e").status == 404)
    let won = try ask("POST", "/v1/elections/e", #"{"value":"a","ttl":"10s"}"#)
    let lease = try #require(won.member("lease"))
    #expect(won.text == #"{"name":"e","value":"a","token":2,"lease":\#(lease),"ttl_ms":10000}"#)
    #expect(try ask("POST", "/v1/elections/e", #"{"value":"b","ttl":"10s"}"#).status == 409)
    let leader = #"{"name":"e","value":"a","token":2,"lease":\#(lease)}"#
    #expect(try ask("GET", "/v1/elections/e").text == leader)
    let again = leader.replacing("\"a\"", with: "\"c\"")
    #expect(try ask("PUT", "/v1/elections/e?token=2", #"{"value":"c"}"#).text == again)
    #expect(try ask("GET", "/v1/elections/e").text == again)
    #expect(try ask("PUT", "/v1/elections/e?token=1", #"{"value":"d"}"#).status == 412)
    #expect(try ask("PUT", "/v1/elections/e", #"{"value":"d"}"#).status == 400)
    #expect(try ask("DELETE", "/v1/elections/e?token=2").status == 200)
    #expect(try ask("GET", "/v1/elections/e").status == 404)
    #expect(try ask("PUT", "/v1/elections/e?token=2", #"{"value":"d"}"#).status == 412)
  }

  @Test("whoever watches an election hears of each leader, and of none")
  mutating func observed() throws {
    let name = Bytes("e".utf8)
    func place(_ lease: UInt64, _ value: String) -> KeyValue {
      KeyValue(
        key: Bytes("e/\(lease)".utf8), value: Bytes(value.utf8), createRevision: Revision(lease),
        modRevision: Revision(lease), version: 1, lease: LeaseID(lease))
    }
    func text() throws -> String {
      String(decoding: try talk.writes().flatMap { $0 }, as: UTF8.self)
    }
    func tell(_ revision: UInt64, _ events: KeyEvent...) {
      let change = RevisionEvents(revision: Revision(revision), events: events)
      node.followed.last?.tell(
        .reply(ClientReply(stamp: node.stamp, body: .changes([change]))))
    }
    try talk.request("GET", "/v1/elections/e/watch")
    #expect(node.query == RangeQuery(range: .prefix(name + "/".utf8)))
    node.reply(.found([place(7, "b"), place(5, "a")]))
    #expect(try text().contains(#"{"name":"e","value":"a","token":5,"lease":5}"# + "\n\r\n"))
    guard case .watch(let watch)? = node.followed.last?.call.request else {
      Issue.record("it does not go on")
      return
    }
    #expect(watch.from == Revision(41))
    // One that stands behind the others is no news.
    tell(42, KeyEvent(.put(place(9, "c"))))
    #expect(try text().isEmpty)
    tell(43, KeyEvent(.delete(key: place(5, "a").key)))
    #expect(try text().contains(#"{"name":"e","value":"b","token":7,"lease":7}"#))
    tell(44, KeyEvent(.delete(key: place(7, "b").key)), KeyEvent(.delete(key: place(9, "c").key)))
    #expect(try text().contains(#"{"name":"e","value":null,"token":null,"lease":null}"#))
  }
}
