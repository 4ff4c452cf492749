import BinaryCodec
import ClientProtocol
import Determinism
import LoopEnvironment
import NIOCore
import NIOEmbedded
import RaftTypes
import Testing

@testable import ClientServices
@testable import HTTPAPI

@Suite("Draining the virtual IP's connections")
final class DrainTests {
  private let http: EmbeddedHTTPConnection
  private var backend = StoreBackend()
  private var isComplete = false
  /// Kept, because releasing a connection cancels all timers of the shared event loop.
  private var connections: [EmbeddedHTTPConnection] = []

  init() throws {
    http = try EmbeddedHTTPConnection()
    Self.makeVirtual(http)
  }

  private static func makeVirtual(_ http: EmbeddedHTTPConnection) {
    (http.listener.isVirtual, http.listener.isStandby) = (true, true)
  }

  private func connect() throws -> EmbeddedHTTPConnection {
    let connection = try http.openAnother()
    connections.append(connection)
    return connection
  }

  private func track(_ phase: EventLoopFuture<Void>, for milliseconds: Int64 = 5) {
    isComplete = false
    phase.assumeIsolated().whenSuccess { self.isComplete = true }
    http.advance(.milliseconds(milliseconds))
  }

  private func drain(for milliseconds: Int64 = 5) {
    track(http.listeners.drain(.virtualAddress), for: milliseconds)
  }

  private func isKeptAlive(_ http: EmbeddedHTTPConnection) throws -> Bool {
    try http.request("GET", "/livez")
    return try http.response().headers["connection"] == nil
  }

  @Test("an active client learns of the close from its next response; other addresses go on")
  func endsKeepAlive() throws {
    let own = try connect()
    #expect(try isKeptAlive(http))
    track(http.listeners.endKeepAlive(.virtualAddress), for: 500)
    #expect(http.isOpen && !isComplete)
    #expect(try !isKeptAlive(http))
    http.advance(.milliseconds(5))
    #expect(isComplete)
    drain()
    #expect(try isKeptAlive(own) && isComplete)
  }

  @Test("a long-idle connection is closed without a wait")
  func longIdle() throws {
    #expect(try isKeptAlive(http))
    http.advance(ticks: Limits().longIdleTicks)
    track(http.listeners.endKeepAlive(.virtualAddress))
    #expect(isComplete && !http.isOpen)
  }

  @Test("a password is hashed before clients are paused")
  func awaitsPasswordHash() throws {
    var finishHash: Completion<Void>?
    http.server.services.verify(with: NoUsers(), { finishHash = $0 }, completion: { _ in })
    track(http.listeners.endKeepAlive(.virtualAddress))
    #expect(try !isKeptAlive(http))
    http.advance(.milliseconds(300))
    #expect(!isComplete)
    finishHash?(.success(()))
    http.advance(.milliseconds(5))
    #expect(isComplete)
  }

  @Test("a queued TLS handshake gets half of the drain's time to begin")
  func queuedHandshake() throws {
    http.server.security = BackloggedTLS()
    let client = try connect()
    Self.makeVirtual(client)
    try client.send([TLSDetector.handshakeRecordType])
    http.channel.close(promise: nil)
    drain(for: 490)
    #expect(client.isOpen && !isComplete)
    http.advance(.milliseconds(15))
    #expect(!client.isOpen && isComplete)
  }

  @Test("resuming completes the phase and restores keep-alive")
  func resumes() throws {
    drain()
    _ = http.listeners.resumeVirtualAddress()
    http.run()
    #expect(isComplete)
    http.advance(.seconds(2))
    #expect(try isKeptAlive(http))
  }

  @Test("a client that trickles its request does not extend the drain")
  func slowClient() throws {
    try http.send("PUT /v1/kv/a HTTP/1.1\r\nHost: q\r\nContent-Length: 99\r\n\r\n")
    drain()
    for _ in 0..<10 {
      #expect(!isComplete)
      try http.send("x")
      http.advance(.milliseconds(10))
    }
    #expect(isComplete && !http.isOpen)
  }

  @Test("the node's own work gets a second", arguments: [true, false])
  func slowNode(replies: Bool) throws {
    try http.request("PUT", "/v1/kv/a", body: [1])
    drain(for: 990)
    #expect(!isComplete)
    if replies { http.node.reply(.put(41)) }
    http.advance(.milliseconds(15))
    #expect(try http.responses().map(\.status) == (replies ? [200] : []))
    #expect(isComplete && !http.isOpen)
  }

  @Test("a request that arrives just before the clients' timeout gets its response")
  func lastMomentRequest() throws {
    drain(for: 99)
    try http.request("PUT", "/v1/kv/a", body: [1])
    http.advance(.milliseconds(20))
    http.node.reply(.put(41))
    http.advance(.milliseconds(5))
    #expect(try http.responses().map(\.status) == [200] && isComplete)
  }

  @Test("one event-loop iteration closes a bounded number of connections")
  func batches() throws {
    let others = try (0..<2 * Limits.closeBatch).map { _ in try connect() }
    others.forEach(Self.makeVirtual)
    http.advance(ticks: Limits().longIdleTicks)
    drain(for: 0)
    #expect(others.count { !$0.isOpen } == Limits.closeBatch)
    http.advance(.milliseconds(5))
    #expect(isComplete && http.server.connectionCount == 0)
  }

  @Test("a long poll gets 304 with a revision that skips no change")
  func longPoll() throws {
    try http.request("GET", "/v1/kv/a?after=12&wait=30s")
    drain()
    let response = try http.response()
    #expect(response.status == 304 && response.headers["x-revision"] == "12" && isComplete)
  }

  @Test("a transfer does not hold up the drain that it causes")
  func transfer() throws {
    try http.request("POST", "/v1/cluster/leader/transfer")
    drain()
    let response = try http.response()
    #expect(response.status == 202 && response.text == #"{"term":7}"# && isComplete)
  }

  @Test("the holder leaves its own removal to its successor")
  func removal() throws {
    try http.request("DELETE", "/v1/cluster/members/3?timeout_ms=900")
    #expect(http.node.pendingCalls.map(\.call.waitsForTransfer) == [false])
    http.node.reply(.failed(.transferRequired))
    drain()
    #expect(try http.response().headers["location"] == "./3?timeout_ms=900" && isComplete)
    #expect(http.node.pendingCalls.map(\.call.request) == [.transferLeadership(to: nil)])
    http.node.reply(.transferred(to: NodeID(1)))
    #expect(http.node.pendingCalls.isEmpty)
  }

  // MARK: Locks

  private func lock(
    _ http: EmbeddedHTTPConnection, _ name: Substring = "job", _ header: String = "X-None: 1"
  ) throws {
    let body = Array(#"{"ttl":"60s","wait":"30s"}"#.utf8)
    try http.request("POST", "/v1/locks/\(name)", header, body: body)
    backend.serve(http)
  }

  private func queue(after seconds: Int64 = 0) throws -> String {
    let reader = try connect()
    http.advance(.seconds(seconds))
    try reader.request("GET", "/v1/locks/job")
    backend.serve(reader)
    return try reader.response().text
  }

  @Test("a free lock is granted during a drain")
  func freeLock() throws {
    try http.request("POST", "/v1/locks/job", body: Array(#"{"ttl":"9s"}"#.utf8))
    drain()
    backend.serve(http)
    #expect(try http.response().status == 200)
  }

  @Test(
    "a waiter that follows the redirect keeps its position and its deadline",
    arguments: ["X-None: 1", "Idempotency-Key: k"])
  func redirectedWaiter(header: String) throws {
    try lock(connect())
    try lock(http, "job", header)
    let before = try queue(after: 9)
    drain()
    let redirect = try http.response()
    #expect(redirect.status == 307 && isComplete)
    let next = try connect()
    try lock(next, try #require(redirect.headers["location"]).dropFirst(2), header)
    #expect(try queue(after: 20) == before && next.writes().isEmpty)
    _ = try queue(after: 2)
    #expect(try next.response().status == 409)
  }

  @Test(
    "a waiter that does not return leaves the queue",
    arguments: [("X-None: 1", 307, 6), ("User-Agent: curl/8.5.0", 503, 0)])
  func vanishedWaiter(header: String, status: Int, seconds: Int64) throws {
    try lock(connect())
    let before = try queue()
    try lock(http, "job", header)
    drain()
    #expect(try http.response().status == status)
    #expect(try queue(after: seconds) == before)
  }
}

final class BackloggedTLS: ClientTLSProvider, ChannelInboundHandler {
  typealias InboundIn = ByteBuffer

  let allowsPlaintext = true
  let requiresClientCertificate = false

  private(set) var preferences: [Bool] = []
  private var onQueueChange: (QueuedTLSInput?) -> Void = { _ in }

  /// Gives the newest connection's handshake its turn.
  func serve() { onQueueChange(nil) }

  func makeTLSHandler(
    named _: String, isPreferred: Bool, onQueueChange: @escaping (QueuedTLSInput?) -> Void
  ) -> any ChannelHandler {
    preferences.append(isPreferred)
    self.onQueueChange = onQueueChange
    return self
  }
  func channelRead(context _: ChannelHandlerContext, data _: NIOAny) { onQueueChange(.clientHello) }
  func certificate(on _: any Channel) -> Credential? { nil }
  func issueCertificate(
    to _: String, creation: UInt64, validity: TimeSpan, _: Completion<UserCertificate>
  ) {}
  func redeemJoinToken(_: String, _: (Result<NodeEnrollment, ClientError>) -> Void) {}
  func updateCA(_: String, signature: String, _: (ClientError?) -> Void) {}
}

private final class NoUsers: Authenticator {
  let generation: UInt64 = 0

  func identify(_: Credential, isStillNeeded: () -> Bool, _: Completion<Caller>) {}
  func logIn(_: String, password: Bytes, isStillNeeded: () -> Bool, _: Completion<AccessToken>) {}
  func hash(_: Bytes, isStillNeeded: () -> Bool, _: Completion<PasswordRecord>) {}
  func isRoot(_: Caller) -> Bool { false }
  func hasUser(_: String) -> Bool { false }
  func claimedUser(in: Credential) -> String? { nil }
}
