import BinaryCodec
import ClientConnections
import ClientProtocol
import ClientServices
import Glibc
import NIOCore
import NIOEmbedded
import RaftTypes
import Testing

@testable import HTTPAPI

@Suite("Pipelined requests take effect in order")
struct RequestOrderTests {
  private static let getKey = request("GET", "/v1/kv/a")
  private static let putKey = request("PUT", "/v1/kv/a", "x")
  private let http: EmbeddedHTTPConnection
  private var calls: [ClientCall] { http.node.pendingCalls.map(\.call) }

  init() throws { http = try EmbeddedHTTPConnection() }

  private static func request(_ method: String, _ target: String, _ body: String = "") -> String {
    "\(method) \(target) HTTP/1.1\r\nHost: q\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)"
  }

  private func reply(_ body: ClientReply.Body) throws {
    try #require(!calls.isEmpty)
    http.node.reply(body)
    http.run()
  }

  @Test("a read sees the writes before it and none after it, although the node replies backwards")
  func readsAndWrites() throws {
    var backend = StoreBackend()
    let read = Self.request("GET", "/v1/kv/a?raw")
    try http.send((1...3).map { Self.request("PUT", "/v1/kv/a", "\($0)") + read + read }.joined())
    while let newest = calls.last {
      http.node.reply(backend.serve(newest.request), to: calls.count - 1)
      http.run()
    }
    let values = try http.responses().map(\.text).filter { !$0.contains("revision") }
    #expect(values == ["1", "1", "2", "2", "3", "3"])
  }

  @Test("reads run in parallel")
  func parallelReads() throws {
    try http.send(Self.getKey + Self.request("HEAD", "/v1/kv/a") + Self.request("GET", "/v1/kv"))
    #expect(calls.count == 3)
  }

  @Test(
    "a write waits for a request of any other kind",
    arguments: [
      getKey, request("GET", "/v1/kv/a?after=1"), request("GET", "/v1/watch"),
      request("POST", "/v1/locks/a", #"{"ttl":"10s"}"#),
      request("POST", "/v1/roles", #"{"name":"r"}"#),
    ])
  func writeWaits(first: String) throws {
    try http.send(first)
    let before = calls
    try #require(before.count + http.node.subscriptions.count == 1)
    try http.send(Self.putKey)
    #expect(calls == before)
  }

  @Test(
    "requests wait for a call of etcd's JSON gateway, which waits for them",
    arguments: [getKey, putKey])
  func gateway(other: String) throws {
    let gateway = ManualGateway()
    http.server.etcdGateway = gateway
    try http.send(other + Self.request("POST", "/v3/kv/put", "{}") + other)
    let isStarted = gateway.completion != nil
    #expect(calls.count == 1 && !isStarted)
    try reply(.put(41))
    #expect(calls.isEmpty)
    gateway.completion?(.complete(status: 200, Bytes("{}".utf8)))
    http.run()
    #expect(calls.count == 1)
  }

  @Test("after a connection's first write, its writes are submitted together as one pipeline")
  func writesShareBatch() throws {
    let transaction = #"{"success":[{"put":{"key":"a"}}]}"#
    let others = Self.request("DELETE", "/v1/kv/a") + Self.request("POST", "/v1/txn", transaction)
    try http.send(Self.putKey + Self.putKey + others + Self.getKey)
    #expect(calls.map(\.pipeline) == [nil])
    try reply(.put(41))
    let pipeline = try #require(calls.first?.pipeline)
    #expect(calls.map(\.pipeline) == [pipeline, pipeline, pipeline])
    let other = try http.openAnother()
    try other.send(Self.putKey + Self.putKey)
    http.node.reply(.put(42), to: 3)
    http.run()
    let second: UInt64? = calls.last?.pipeline
    #expect(calls.count == 4 && second != nil && second != pipeline)
  }

  @Test("only routes that submit a single write are ordered by the replica")
  func orderedRoutes() {
    let ordered: [String] = Routes.table.filter { $0.concurrency == .orderedWrite }.map { $0.name }
    let expected = [
      "PUT /v1/kv/{key}", "DELETE /v1/kv/{key}", "POST /v1/kv/{key}/add", "DELETE /v1/kv",
      "POST /v1/txn", "POST /v1/leases", "POST /v1/leases/renew", "POST /v1/leases/{id}/renew",
      "DELETE /v1/leases/{id}",
    ]
    #expect(ordered == expected)
  }

  @Test("no more requests are started than a connection may pipeline", arguments: [getKey, putKey])
  func limit(request: String) throws {
    try http.send(String(repeating: request, count: 300))
    var most = 0
    while !calls.isEmpty {
      most = max(most, calls.count)
      try reply(.put(41))
    }
    #expect(most == Limits().pipelined)
    #expect(try http.responses().count == 300)
  }

  @Test("a waiting request pauses reading, and the input after it does not time out")
  func noTimeout() throws {
    try http.send(Self.putKey + Self.getKey + Self.putKey)
    try http.send(Self.getKey)
    let before = http.reads.count
    http.channel.read()
    http.advance(ticks: 200)
    #expect(http.reads.count == before)
    for body in [ClientReply.Body.put(41), .found([]), .put(42), .found([])] { try reply(body) }
    #expect(try http.responses().map(\.status) == [200, 404, 200, 404])
    #expect(http.reads.count == before + 1)
  }

  @Test("the body of a waiting write stays unread, and its timeout starts with its turn")
  func unreadBody() throws {
    try http.send(Self.getKey + String(Self.request("PUT", "/v1/kv/a", "xy").dropLast()))
    http.advance(ticks: Limits().bodyTicks + 1)
    #expect(http.server.metrics.bufferedBytes == 0)
    try reply(.found([]))
    http.advance(ticks: Limits().bodyTicks - 1)
    try http.send("y")
    try reply(.put(41))
    #expect(try http.responses().map(\.status) == [404, 200])
  }

  @Test("an incomplete request times out once it is next")
  func incompleteHead() throws {
    try http.send(Self.putKey + Self.getKey + "GET / HTTP/1.1\r\n")
    try reply(.put(41))
    try reply(.found([]))
    http.advance(ticks: Limits().headTicks + 1)
    #expect(try http.responses().map(\.status) == [200, 404, 408])
  }

  @Test("a half-close takes effect after the requests before it", arguments: ["", "GET /"])
  func halfClose(rest: String) throws {
    try http.send(Self.putKey + Self.getKey + Self.putKey + rest)
    http.closeOutput()
    for body in [ClientReply.Body.put(41), .found([]), .put(42)] { try reply(body) }
    #expect(try http.responses().map(\.status) == [200, 404, 200] + (rest.isEmpty ? [] : [400]))
    #expect(!http.isOpen)
  }

  @Test("a half-close ends a long poll that other requests wait for")
  func halfCloseDuringPoll() throws {
    try http.send(Self.request("GET", "/v1/kv/a?after=1") + Self.putKey + Self.getKey)
    http.closeOutput()
    try reply(.put(41))
    try reply(.found([]))
    #expect(try http.responses().map(\.status) == [400, 200, 404])
    #expect(!http.isOpen)
  }

  @Test("a waiting write is dropped with its connection")
  func disconnect() throws {
    try http.send(Self.getKey + Self.putKey)
    http.channel.close(promise: nil)
    try reply(.found([]))
    #expect(calls.isEmpty && http.server.metrics.bufferedBytes == 0)
  }

  @Test("a write is not started after the connection's last response")
  func afterLastResponse() throws {
    try http.send(Self.getKey)
    http.server.closePlaintextConnections()
    try http.send(Self.putKey)
    try reply(.found([]))
    #expect(try http.response().headers["connection"] == "close")
    #expect(calls.isEmpty)
  }

  @Test("a request is authenticated after the write before it, and survives a half-close")
  func authentication() throws {
    let users = ManualAuthenticator()
    http.server.services.authenticator = users
    http.server.services.requiresAuthentication = true
    try http.request("PUT", "/v1/kv/a", "Authorization: Bearer t", body: [1])
    try http.request("GET", "/v1/kv/a", "Authorization: Bearer t")
    http.closeOutput()
    for body in [ClientReply.Body.put(41), .found([])] {
      try #require(users.pending.count == 1)
      users.pending.removeFirst()(.success(.cluster))
      #expect(users.pending.isEmpty)
      try reply(body)
    }
    #expect(try http.responses().map(\.status) == [200, 404])
    #expect(!http.isOpen)
  }

  @Test("a slow password check counts toward timeout_ms, but leaves a quarter of it")
  func slowPasswordCheck() throws {
    let users = ManualAuthenticator()
    http.server.services.authenticator = users
    http.server.services.requiresAuthentication = true
    try http.request("PUT", "/v1/kv/a?timeout_ms=20", "Authorization: Basic YTpi", body: [1])
    // The check is timed by the real clock, which an embedded loop cannot advance. Sleeping longer
    // changes nothing, because the result is already at its floor.
    usleep(20_000)
    try #require(users.pending.count == 1)
    users.pending.removeFirst()(.success(.cluster))
    #expect(http.node.pendingCalls.map(\.call.timeoutMilliseconds) == [5])
  }
}

private final class ManualGateway: EtcdJSONGateway, EtcdGatewayResponseSource {
  var completion: ((EtcdGatewayResponseChunk) -> Void)?
  let isStreaming = false
  let wasInterrupted = false

  func respond(_: String, _: Bytes, _: Credential?, from _: ConnectedClient) -> (
    any EtcdGatewayResponseSource
  )? { self }
  func describe(_: EtcdInfoEndpoint) -> (status: Int, document: Bytes) { (200, []) }
  func next(_ completion: @escaping (EtcdGatewayResponseChunk) -> Void) {
    self.completion = completion
  }
  func stop() { completion = nil }
  func interrupt() {}
}

private final class ManualAuthenticator: Authenticator {
  let generation: UInt64 = 0
  var pending: [Completion<Caller>] = []

  func identify(
    _: Credential, isStillNeeded: () -> Bool, _ completion: @escaping Completion<Caller>
  ) {
    pending.append(completion)
  }
  func logIn(_: String, password: Bytes, isStillNeeded: () -> Bool, _: Completion<AccessToken>) {}
  func hash(_: Bytes, isStillNeeded: () -> Bool, _: Completion<PasswordRecord>) {}
  func isRoot(_: Caller) -> Bool { false }
  func hasUser(_: String) -> Bool { true }
  func claimedUser(in: Credential) -> String? { nil }
}
