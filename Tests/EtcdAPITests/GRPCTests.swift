import ClientProtocol
import KeyValueStore
import NIOHTTP2
import Testing

@testable import EtcdAPI

@Suite("gRPC on the client port")
struct GRPCTests {
  private func key(_ text: String) -> [UInt8] {
    var writer = FieldWriter()
    writer.write(1, text)
    return writer.bytes
  }

  @Test("a call has one message and a status, an error a status alone")
  func calls() throws {
    let wire = try Wire()
    let put = try wire.ask("/etcdserverpb.KV/Put", key("a"))
    #expect(put.status == "200" && put.messages.count == 1 && put.grpcStatus == "0")
    let refused = try wire.ask("/etcdserverpb.KV/Put", [])
    #expect(
      refused
        == .init(status: "200", grpcStatus: "3", text: "etcdserver: key is not provided"))
    #expect(try wire.ask("/etcdserverpb.KV/Unknown", key("a")).grpcStatus == "12")
    #expect(try wire.ask("/etcdserverpb.KV/Put", [255]).grpcStatus == "3")
  }

  @Test("what is no gRPC is told so, and the connection lives on")
  func strangers() throws {
    let wire = try Wire()
    #expect(
      try wire.ask("/etcdserverpb.KV/Put", key("a"), [("content-type", "text/plain")]).status
        == "415")
    #expect(try wire.ask("/etcdserverpb.KV/Put", key("a"), [(":method", "PUT")]).status == "405")
    let squeezed = try wire.ask("/etcdserverpb.KV/Put", key("a"), [("grpc-encoding", "x")])
    #expect(squeezed.grpcStatus == "12")
    #expect(try wire.ask("/etcdserverpb.KV/Put", key("a")).grpcStatus == "0")
  }

  @Test("who wants a leader is sent elsewhere while there is none")
  func leaderless() throws {
    let wire = try Wire()
    wire.port.leader = nil
    let answer = try wire.ask("/etcdserverpb.KV/Range", key("a"), [("hasleader", "true")])
    #expect(answer.grpcStatus == "14" && answer.text == "etcdserver: no leader")
    #expect(try wire.ask("/etcdserverpb.KV/Range", key("a")).grpcStatus == "0")
  }

  @Test("of the open streams, those that want a leader end when it is lost")
  func leaderLost() throws {
    let wire = try Wire()
    let streams = [[("hasleader", "true")], []].map { headers in
      let id = wire.begin("/etcdserverpb.Watch/Watch", headers)
      var writer = FieldWriter()
      writer.write(1) { $0.write(1, "k") }
      wire.send(writer.bytes, on: id, isLast: false)
      return id
    }
    try #require(try wire.hear().count == 2)
    wire.port.leader = nil
    wire.pass(seconds: 4)
    let answers = try wire.hear()
    #expect(answers[streams[0]]?.text == "etcdserver: no leader")
    #expect(answers[streams[1]] == nil)
  }

  @Test("a client may ping once for each call, and not without end")
  func pings() throws {
    let wire = try Wire()
    wire.allow(1 << 20)
    let ping = { wire.write(.ping(HTTP2PingData(withInteger: 1), ack: false)) }
    for _ in 0..<5 * Limits.pingsPerSecond {
      ping()
      try #require(try wire.ask("/etcdserverpb.KV/Range", key("a")).grpcStatus == "0")
    }
    #expect(!wire.isDismissed)
    for _ in 0..<20 * Limits.pingsPerSecond { ping() }
    _ = try? wire.hear()
    #expect(wire.server.connections.isEmpty)
  }

  @Test("gzip is decompressed, up to the size of any other message")
  func gzip() throws {
    // A put of "a" = 5,000 zero bytes.
    let message: [UInt8] = [
      31, 139, 8, 0, 0, 0, 0, 0, 2, 3, 237, 193, 33, 1, 0, 48, 8, 0, 176, 99, 47, 41, 65, 46, 218,
      16, 155, 20, 184, 109, 63, 58, 167, 30, 0, 0, 0, 0, 112, 110, 1, 159, 87, 17, 199, 142, 19, 0,
      0,
    ]
    func ask(_ bytes: [UInt8], _ wire: Wire, coding: String = "gzip") throws -> String? {
      let id = wire.begin("/etcdserverpb.KV/Put", [("grpc-encoding", coding)])
      wire.send(bytes, on: id, isCompressed: true)
      return try wire.hear()[id]?.grpcStatus
    }
    let wire = try Wire()
    #expect(try ask(message, wire) == "0")
    #expect(try wire.port.store.read([[97]]).items.first?.value.count == 5000)
    #expect(try ask(message.dropLast(), wire) == "3")
    #expect(try ask(message + [0], wire) == "3")
    #expect(try ask(message, wire, coding: "identity") == "12")
    #expect(throws: Status.self) { try Gzip.decompress(message[...], limit: 5000) }
  }

  @Test("the request size and the progress interval are configurable")
  func settings() throws {
    var settings = EtcdSettings()
    (settings.requestBytes, settings.progress) = (4 << 20, 700)
    var request = FieldWriter()
    for name in ["a", "b", "c"] {
      request.write(2) { step in
        step.write(2) {
          $0.write(1, name)
          $0.write(2, value("", size: 1 << 20))
        }
      }
    }
    #expect(try Wire().ask("/etcdserverpb.KV/Txn", request.bytes).grpcStatus == "8")
    #expect(try Wire(settings).ask("/etcdserverpb.KV/Txn", request.bytes).grpcStatus == "0")
    var watch = WatchCreateRequest()
    watch.wantsProgress = true
    #expect(try watch.query(progress: settings.progress).progress == 700)
  }

  @Test("Health/Watch reports the state, and then each change")
  func health() throws {
    let wire = try Wire()
    let id = wire.begin("/grpc.health.v1.Health/Watch")
    wire.send([], on: id)
    #expect(try wire.hear()[id]?.messages == [[8, 1]])
    wire.pass(seconds: 1)
    #expect(try wire.hear()[id] == nil)
    wire.port.leader = nil
    wire.pass(seconds: 1)
    #expect(try wire.hear()[id]?.messages == [[8, 2]])
    #expect(try wire.ask("/grpc.health.v1.Health/Check", key("other")).grpcStatus == "5")
  }

  @Test("calls are counted by method and status")
  func statistics() throws {
    let wire = try Wire()
    for message in [key("a"), key("b"), []] { _ = try wire.ask("/etcdserverpb.KV/Put", message) }
    let put = try #require(wire.server.statistics.first { $0.method == "Put" })
    #expect(put.started == 3 && put.latencies.reduce(0, +) == 3)
    #expect(put.handled.map { "\($0.code) \($0.count)" } == ["OK 2", "InvalidArgument 1"])
  }

  @Test("hundreds of watches live on one connection, each with its own events")
  func manyWatches() throws {
    let wire = try Wire()
    let streams = (0..<500).map { number in
      let id = wire.begin("/etcdserverpb.Watch/Watch")
      var writer = FieldWriter()
      writer.write(1) { $0.write(1, "k\(number)") }
      wire.send(writer.bytes, on: id, isLast: false)
      return id
    }
    #expect(try wire.hear().count { $0.value.messages.count == 1 } == 500)
    let put = wire.begin("/etcdserverpb.KV/Put")
    wire.send(key("k77"), on: put)
    let answers = try wire.hear()
    #expect(Set(answers.keys) == [put, streams[77]])
    #expect(answers[streams[77]]?.messages.count == 1)
  }

  @Test("requests that are never finished take bounded memory, which is free again when they end")
  func unfinished() throws {
    let wire = try Wire()
    let (path, message) = ("/etcdserverpb.KV/Put", [UInt8](repeating: 0, count: 2_000_000))
    var open = [wire.begin(path)]
    while open.count < 100, let id = open.last {
      wire.send(message, on: id, isLast: false)
      if try wire.hear()[id]?.grpcStatus == "8" { break }
      open.append(wire.begin(path))
    }
    #expect(open.count == Limits.unfinishedBytes / message.count + 1)
    #expect(try wire.ask(path, key("a")).grpcStatus == "0")
    for id in open.dropLast() { wire.send([], on: id) }
    _ = try wire.hear()
    #expect(wire.server.unfinishedBytes == 0)
  }
}
