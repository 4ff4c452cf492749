import BinaryCodec
import ClientConnections
import ClientProtocol
import ClientServices
import NIOCore
import NIOEmbedded
import RaftTypes
import Testing

@testable import HTTPAPI

/// An HTTP/2 stream whose client reads only when the test says so.
private final class Stream: HTTP2ResponseSink {
  var handler: (any HTTP2RequestHandler)?
  var isBeingRead = false
  private(set) var status = ""
  private(set) var text = ""
  private(set) var isReset = false
  private var unread: [(bytes: [UInt8], onSent: () -> Void)] = []

  /// The bytes of values that the client has read.
  var payload: Int { text.utf8.count { $0 == UInt8(ascii: "#") } }

  func send(head: [(name: String, value: String)], isLast: Bool) { status = head[0].value }

  func send(_ bytes: [UInt8], isLast: Bool, onSent: @escaping () -> Void) {
    unread.append((bytes, onSent))
  }

  func reset(isMalformed: Bool) {
    isReset = true
    close()
  }

  func close() {
    unread = []
    handler.take()?.stop()
  }

  func read() {
    while !unread.isEmpty {
      let (bytes, onSent) = unread.removeFirst()
      text += String(decoding: bytes, as: UTF8.self)
      onSent()
    }
  }
}

@Suite("Unread responses count against their own user")
final class UnreadResponseTests {
  private static let limit = 1 << 20
  private let http: EmbeddedHTTPConnection
  private var streams: [Stream] = []
  private var served: Set<ObjectIdentifier> = []
  private var used: Int { http.server.metrics.unsentBytes }

  init() throws {
    var limits = HTTPAPI.Limits()
    limits.totalUnsentBytes = Self.limit
    http = try EmbeddedHTTPConnection(FakeNode(), limits)
    http.server.services.authenticator = NamedTokens()
    http.server.services.requiresAuthentication = true
  }

  deinit { for stream in streams { stream.close() } }

  private func get(_ path: String, as user: String) throws -> Stream {
    var fields = HTTP2Fields()
    for (name, value) in [
      (":method", "GET"), (":scheme", "http"), (":authority", "quoin"), (":path", path),
      ("authorization", "Bearer \(user)"),
    ] {
      Array(name.utf8).withUnsafeBytes { name in
        Array(value.utf8).withUnsafeBytes { fields.append(name: name, value: $0) }
      }
    }
    let stream = Stream()
    stream.handler = try #require(http.listener.connections.values.first)
      .makeHandler(fields, stream)
    stream.handler?.start()
    stream.handler?.inputEnded()
    streams.append(stream)
    return stream
  }

  private func item(_ size: Int) -> KeyValue {
    .example("a", Bytes(repeating: UInt8(ascii: "#"), count: size))
  }

  private func event(_ size: Int, isPart: Bool = false) -> ClientReply.Body {
    let events = [KeyEvent(.put(item(size)))]
    return .changes([RevisionEvents(revision: Revision(41), events: events, isPart: isPart)])
  }

  private func emit(_ body: ClientReply.Body, to subscription: FakeNode.FakeSubscription) {
    subscription.emit(.reply(ClientReply(header: http.node.header, body: body)))
  }

  /// Plays the node: each subscription gets `body` once, and `read` runs in between.
  private func publish(_ body: ClientReply.Body, read: () -> Void) {
    while let next = http.node.subscriptions.first(where: { !served.contains(.init($0)) }) {
      served.insert(ObjectIdentifier(next))
      if case .watch = next.call.request { emit(.watching(from: Revision(40)), to: next) }
      read()
      emit(body, to: next)
      http.run()
    }
  }

  /// Opens watches that read their first line, and then nothing.
  private func stall(_ count: Int, as user: String, size: Int) throws -> [Stream] {
    try (0..<count).map { _ in
      let stream = try get("/v1/watch?key=a", as: user)
      publish(event(size), read: stream.read)
      return stream
    }
  }

  private func drain(_ streams: [Stream], _ body: ClientReply.Body) {
    for _ in streams {
      for stream in streams { stream.read() }
      http.run()
      publish(body) {}
    }
  }

  @Test("watches wait for room, resume at the dropped revision, and send each line once")
  func fanOut() throws {
    let watches = try stall(20, as: "ann", size: 100_000)
    #expect((Self.limit / 2...Self.limit).contains(used))
    drain(watches, event(100_000))
    #expect(watches.allSatisfy { !$0.isReset && $0.payload == 100_000 })
    #expect(watches.allSatisfy { $0.text.ranges(of: "watching").count == 1 } && used == 0)
    guard case .watch(let query)? = http.node.subscriptions.last?.call.request else {
      throw ResponseReadError.unreadable("no watch")
    }
    #expect(query.from == Revision(41))
  }

  @Test("long polls wait for room")
  func longPolls() throws {
    let polls = try (0..<20).map { _ in try get("/v1/kv/a?raw&wait=30s&after=40", as: "ann") }
    publish(.found([item(100_000)])) {}
    drain(polls, .found([item(100_000)]))
    #expect(polls.allSatisfy { $0.status == "200" && $0.payload == 100_000 } && used == 0)
  }

  @Test(
    "unread events of any size delay no other user", arguments: [(700, 4000), (3, 3_000_000)])
  func otherUser(count: Int, size: Int) throws {
    _ = try stall(count, as: "noisy", size: size - 200)
    let watches = try stall(10, as: "ann", size: 100_000)
    drain(watches, event(100_000))
    #expect(watches.allSatisfy { $0.payload == 100_000 } && !streams.contains { $0.isReset })
  }

  @Test("unread reads are rejected for their own user only")
  func reads() throws {
    http.node.response = .found([item(100_000)])
    let noisy = try (0..<20).map { _ in try get("/v1/kv/a?raw", as: "noisy") }
    #expect(noisy.last?.status == "429" && used <= Self.limit / 4 * 5)
    let statuses = try (0..<3).map { _ in try get("/v1/kv/a?raw", as: "ann").status }
    #expect(statuses == ["200", "200", "200"])
    #expect(!streams.contains { $0.isReset })
    for stream in streams { stream.close() }
    #expect(used == 0 && http.server.group.accounts.usage.allSatisfy { $0.bufferedBytes == 0 })
  }

  @Test("over HTTP/1, a lagging reader is not cut off for another user's unread events")
  func http1() throws {
    _ = try stall(20, as: "noisy", size: 100_000)
    let ann = try http.openAnother()
    try ann.request("GET", "/v1/watch?key=a", "Authorization: Bearer ann")
    publish(event(900_000)) {
      ann.run()
      ann.channel.isWritable = false
    }
    #expect(try ann.writes().joined().count > 900_000 && ann.isOpen)
  }

  @Test("a revision that was begun is finished without a pause")
  func parts() throws {
    let watch = try get("/v1/watch?key=a", as: "ann")
    publish(event(10_000, isPart: true), read: watch.read)
    let subscription = try #require(http.node.subscriptions.first)
    _ = try stall(5, as: "ann", size: 100_000)
    watch.read()
    emit(event(900_000), to: subscription)
    watch.read()
    #expect(watch.payload == 910_000 && !subscription.isCancelled)
  }

  @Test("the first part of a revision reserves for a later one that is all escapes")
  func escapedParts() throws {
    http.server.group.unsentBytes.resize(to: 256 << 20)
    let watch = try get("/v1/watch?key=a", as: "ann")
    publish(event(10_000, isPart: true), read: watch.read)
    let reserved = used
    watch.read()
    let events = Array(
      repeating: KeyEvent(.put(.example("a", Bytes(repeating: 1, count: 900_000)))), count: 5)
    emit(
      .changes([RevisionEvents(revision: Revision(41), events: events, isPart: false)]),
      to: try #require(http.node.subscriptions.first))
    #expect(used <= reserved)
  }

  @Test("a watch that is closed while it waits holds nothing")
  func closed() throws {
    for watch in try stall(20, as: "ann", size: 100_000) { watch.close() }
    http.run()
    #expect(used == 0 && http.node.subscriptions.allSatisfy(\.isCancelled))
  }

  @Test("a stream that waits for its turn on a busy connection is not stalled")
  func stalled() throws {
    let watches = try stall(2, as: "ann", size: 100_000)
    watches[0].isBeingRead = true
    http.advance(ticks: http.server.limits.stalledTicks)
    for watch in watches { watch.handler?.tick() }
    #expect(watches.map(\.isReset) == [false, true])
  }
}
