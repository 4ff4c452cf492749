import BinaryCodec
import ClientConnections
import ClientProtocol
import ClientServices
import Determinism
import LoopEnvironment
import NIOCore
import NIOEmbedded
import RaftTypes
import Testing

@testable import EtcdAPI

/// A port whose updates and replies arrive only when the test delivers them.
private final class ScriptedPort: ClientCallPort {
  private final class IgnoredSubscription: Subscription {
    func next() {}
    func cancel() {}
  }

  let node = SingleNodePort()
  var consumers: [any SubscriptionConsumer] = []
  var calls: [() -> Void] = []
  var header: ReplyHeader { node.header }
  var leader: NodeID? { node.leader }

  func submit(_ call: ClientCall, from receiver: any ClientReplyReceiver, tag: UInt64) {
    calls.append { self.node.submit(call, from: receiver, tag: tag) }
  }

  func subscribe(_ call: ClientCall, for subscriber: any SubscriptionConsumer) -> any Subscription {
    consumers.append(subscriber)
    return IgnoredSubscription()
  }
}

private final class RecordingSink: RPCResponseSink {
  var messages: [[UInt8]] = []
  var unread: [() -> Void] = []
  var isPaused = false
  var status: GRPCStatus?

  func send(_ message: [UInt8], onSent: (() -> Void)?) {
    messages.append(message)
    if let onSent { unread.append(onSent) }
  }

  func send(_ message: ProtobufWriter, onSent: (() -> Void)?) {
    send(ChunkedProtobufEncoder.bytes(of: message), onSent: onSent)
  }

  func read() { while !unread.isEmpty { unread.removeFirst()() } }
  func reserve(_ bytes: Int, _ body: @escaping () -> Void) { body() }
  func end(_ status: GRPCStatus) { self.status = status }
  func abort() { status = .stopped }
  func pauseInput() { isPaused = true }
  func resumeInput() { isPaused = false }
}

@Suite("Watch and keep-alive streams with updates in flight")
final class StreamOrderTests {
  private let port = ScriptedPort()
  private let sink = RecordingSink()
  private let loop = EmbeddedEventLoop()
  private let server: EtcdServer
  private let call: ActiveRPC

  init() throws {
    let services = ClientRequestDispatcher(
      port: port, environment: EventLoopTimeAndRandomSource(loop))
    server = EtcdServer(on: loop, port: port.node, services: services)
    server.group.events.resize(to: 6 << 20)
    call = try server.open("/etcdserverpb.Watch/Watch", timeout: nil, to: sink)
  }

  private func request(_ field: Int, _ body: (inout ProtobufWriter) -> Void = { _ in }) {
    var writer = ProtobufWriter()
    writer.write(field, body)
    call.receive(writer.bytes[...])
  }

  private func update(_ watch: Int, _ body: ClientReply.Body, reads: Bool = true) {
    port.consumers[watch].receive(.reply(ClientReply(header: port.header, body: body)))
    if reads { sink.read() }
  }

  /// - Parameter flag: The field number of an option of the create request.
  private func create(flag: Int = 6) {
    request(1) { $0.write(flag, true) }
    update(port.consumers.count - 1, .watching(from: Revision(1)))
    sink.messages = []
  }

  private func change(_ revision: UInt64, bytes: Int = 1, isPart: Bool = false) -> RevisionEvents {
    let event = KeyEvent(.delete(key: Bytes(repeating: 1, count: bytes)))
    return RevisionEvents(revision: Revision(revision), events: [event], isPart: isPart)
  }

  /// Each response as its header's revision, followed by its flags and events.
  private func responses() throws -> [String] {
    try sink.messages.map { message in
      var (reader, text) = (ProtobufReader(message[...]), "")
      while let field = try reader.next() {
        text += [3: " created", 4: " canceled", 7: " fragment", 11: " event"][field.number] ?? ""
        guard field.number == 1 else { continue }
        var header = ProtobufReader(try field.bytes())
        while let part = try header.next() { if part.number == 3 { text += "\(try part.int64())" } }
      }
      return text
    }
  }

  @Test("a cancellation follows the creations before it, and no event follows it")
  func cancelOrder() throws {
    defer { call.stop() }
    request(1)
    request(1)
    request(2) { $0.write(1, Int64(1)) }
    for watch in 0..<2 { update(watch, .watching(from: Revision(7))) }
    update(1, .changes([change(8)]))
    #expect(try responses() == ["7 created", "7 created", "1 canceled"])
  }

  @Test("a progress response is not behind an event that was sent before it")
  func progressAfterEvents() throws {
    defer { call.stop() }
    for _ in 0..<2 { create() }
    request(3)
    update(0, .progress(Revision(5)))
    update(1, .changes([change(6)]))
    update(1, .progress(Revision(6)))
    update(0, .progress(Revision(7)))
    #expect(try responses() == ["6 event", "6"])
  }

  @Test("watches that keep overtaking each other report their progress separately")
  func separateProgress() throws {
    defer { call.stop() }
    for _ in 0..<2 { create() }
    request(3)
    for round in 0...Limits.progressRounds {
      update(round % 2, .changes([change(UInt64(10 + round))]))
      sink.messages = []
      update(round % 2, .progress(Revision(UInt64(10 + round))))
    }
    #expect(try responses().sorted() == [9, 10].map { "\($0 + Limits.progressRounds)" })
  }

  @Test("a periodic notification in flight is not the response to a later progress request")
  func staleProgress() throws {
    defer { call.stop() }
    create(flag: 4)
    request(3)
    for revision: UInt64 in [5, 6] { update(0, .progress(Revision(revision))) }
    #expect(try responses() == ["6"])
  }

  @Test("every page of a large revision is charged, and a watch without room starts it again")
  func largeRevision() throws {
    defer { call.stop() }
    for _ in 0..<2 { create() }
    let pages = (1...4).map { change(2, bytes: 1 << 20, isPart: $0 < 4) }
    for watch in 0..<2 { for page in pages { update(watch, .changes([page]), reads: false) } }
    #expect(sink.messages.count == 1 && (4 << 20...5 << 20).contains(server.group.events.used))
    sink.read()
    loop.run()
    update(2, .watching(from: Revision(1)))
    for page in pages { update(2, .changes([page])) }
    #expect(try responses() == Array(repeating: "2 event event event event", count: 2))
    #expect(server.group.events.used == 0)
  }

  @Test("overload rejects a new watch, but only delays one that has waited for memory")
  func overload() throws {
    defer { call.stop() }
    for _ in 0..<2 { create() }
    let page = [change(2, bytes: 4 << 20)]
    for watch in 0..<2 { update(watch, .changes(page), reads: false) }
    sink.read()
    loop.run()
    request(1)
    let overloaded = ClientError(.overloaded, "", outcome: .notApplied, retryable: true)
    for consumer in port.consumers[2...3] { consumer.receive(.end(overloaded)) }
    loop.advanceTime(by: .seconds(5))
    try #require(port.consumers.count == 5)
    update(4, .watching(from: Revision(1)))
    update(4, .changes(page))
    #expect(try responses() == ["2 event", "1 created canceled", "2 event"])
  }

  @Test("a progress response does not precede a watch's start")
  func progressBeforeStart() throws {
    defer { call.stop() }
    request(1) { $0.write(3, Int64(9)) }
    update(0, .watching(from: Revision(8)))
    sink.messages = []
    request(3)
    for revision: UInt64 in [5, 6, 8] { update(0, .progress(Revision(revision))) }
    #expect(try responses() == ["8"])
  }

  @Test("a canceled call keeps nothing of its request while it awaits the node's reply")
  func canceledCall() throws {
    call.stop()
    final class Request {}
    let context = RequestContext(server.services, caller: nil, timeout: .seconds(1))
    var (replies, retained): ([Int], [() -> Bool]) = ([], [])
    for number in 0..<4 {
      let request = Request()
      retained.append { [weak request] in request != nil }
      context.submit(.clusterStatus) { _ in withExtendedLifetime(request) { replies += [number] } }
    }
    for number in [1, 3] { port.calls[number]() }
    #expect(retained.map { $0() } == [true, false, true, false])
    context.end()
    #expect(retained.map { $0() } == [false, false, false, false])
    for number in [0, 2] { port.calls[number]() }
    #expect(replies == [1, 3])

    let message = Bytes(repeating: 0x61, count: 100)
    let range = try KeySpan(key: message[10..<11], end: message[20..<22]).range()
    #expect(range.start.startIndex == 0)
  }

  @Test("a port that drops its calls frees their contexts")
  func abandonedCall() {
    call.stop()
    weak var abandoned: RequestContext?
    do {
      let context = RequestContext(server.services, caller: nil, timeout: .seconds(1))
      abandoned = context
      for _ in 0..<3 { context.submit(.clusterStatus) { _ in context.end() } }
    }
    _ = port.calls.remove(at: 1)
    #expect(abandoned != nil)
    port.calls = []
    #expect(abandoned == nil)
  }

  @Test("complete revisions do not wait for an incomplete one", arguments: [false, true])
  func splitPage(fragments: Bool) throws {
    defer { call.stop() }
    create(flag: fragments ? 8 : 6)
    update(0, .changes([change(2), change(3, isPart: true)]))
    update(0, .changes([change(3, bytes: Limits.fragmentBytes), change(4)]))
    let rest =
      fragments ? ["3 fragment event", "4 fragment event", "4 event"] : ["4 event event event"]
    #expect(try responses() == ["2 event"] + rest && server.group.events.used == 0)
  }

  @Test("a watch keeps a bounded copy of its keys")
  func copiedKeys() throws {
    call.stop()
    var writer = ProtobufWriter()
    writer.write(1, "a")
    writer.write(2, Bytes(repeating: 0x62, count: 100_000))
    let span = try WatchCreateRequest(writer.bytes[...]).span
    #expect(span.key.startIndex == 0 && span.end.count == SizeLimits.boundBytes + 1)
  }

  @Test("a burst of renewals pauses the input until the responses are read")
  func renewals() throws {
    call.stop()
    let call = try server.open("/etcdserverpb.Lease/LeaseKeepAlive", timeout: nil, to: sink)
    defer { call.stop() }
    for _ in 0..<Limits.renewals + 10 { call.receive([8, 7]) }
    while !port.calls.isEmpty { port.calls.removeFirst()() }
    #expect(sink.isPaused && sink.status == nil && sink.messages.count == Limits.renewals + 10)
    sink.read()
    #expect(!sink.isPaused)
  }
}
