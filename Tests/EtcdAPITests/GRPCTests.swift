import ClientProtocol
import HTTP2Transport
import KeyValueStore
import NIOHTTP2
import Testing

@testable import EtcdAPI

@Suite("gRPC on the client port")
struct GRPCTests {
  private func key(_ text: String) -> [UInt8] {
    var writer = ProtobufWriter()
    writer.write(1, text)
    return writer.bytes
  }

  @Test("a call returns one message and a status; an error returns only a status")
  func calls() throws {
    let grpc = try EmbeddedGRPCConnection()
    let put = try grpc.call("/etcdserverpb.KV/Put", key("a"))
    #expect(put.status == "200" && put.messages.count == 1 && put.grpcStatus == "0")
    let rejection = try grpc.call("/etcdserverpb.KV/Put", [])
    #expect(
      rejection
        == .init(status: "200", grpcStatus: "3", grpcMessage: "etcdserver: key is not provided"))
    #expect(try grpc.call("/etcdserverpb.KV/Unknown", key("a")).grpcStatus == "12")
    #expect(try grpc.call("/etcdserverpb.KV/Put", [255]).grpcStatus == "3")
  }

  @Test("non-gRPC requests are rejected, and the connection stays open")
  func nonGRPCRequests() throws {
    let grpc = try EmbeddedGRPCConnection()
    #expect(
      try grpc.call("/etcdserverpb.KV/Put", key("a"), [("content-type", "text/plain")]).status
        == "415")
    #expect(try grpc.call("/etcdserverpb.KV/Put", key("a"), [(":method", "PUT")]).status == "405")
    let compressed = try grpc.call("/etcdserverpb.KV/Put", key("a"), [("grpc-encoding", "x")])
    #expect(compressed.grpcStatus == "12")
    #expect(try grpc.call("/etcdserverpb.KV/Put", key("a")).grpcStatus == "0")
  }

  @Test("a call with hasleader fails while there is no leader")
  func leaderless() throws {
    let grpc = try EmbeddedGRPCConnection()
    grpc.port.leader = nil
    let response = try grpc.call("/etcdserverpb.KV/Range", key("a"), [("hasleader", "true")])
    #expect(response.grpcStatus == "14" && response.grpcMessage == "etcdserver: no leader")
    #expect(try grpc.call("/etcdserverpb.KV/Range", key("a")).grpcStatus == "0")
  }

  @Test("only streams with hasleader end when the leader is lost")
  func leaderLost() throws {
    let grpc = try EmbeddedGRPCConnection()
    let streams = [[("hasleader", "true")], []].map { headers in
      let id = grpc.openStream("/etcdserverpb.Watch/Watch", headers)
      var writer = ProtobufWriter()
      writer.write(1) { $0.write(1, "k") }
      grpc.send(writer.bytes, on: id, isLast: false)
      return id
    }
    try #require(try grpc.receive().count == 2)
    grpc.port.leader = nil
    grpc.advance(seconds: 4)
    let responses = try grpc.receive()
    #expect(responses[streams[0]]?.grpcMessage == "etcdserver: no leader")
    #expect(responses[streams[1]] == nil)
  }

  @Test("one ping per call is allowed, but a ping flood closes the connection")
  func pings() throws {
    let grpc = try EmbeddedGRPCConnection()
    grpc.growWindow(1 << 20)
    let ping = { grpc.write(.ping(HTTP2PingData(withInteger: 1), ack: false)) }
    for _ in 0..<5 * HTTP2Limits.pingsPerSecond {
      ping()
      try #require(try grpc.call("/etcdserverpb.KV/Range", key("a")).grpcStatus == "0")
    }
    #expect(!grpc.receivedGoAway)
    for _ in 0..<20 * HTTP2Limits.pingsPerSecond { ping() }
    _ = try? grpc.receive()
    #expect(grpc.server.connections.isEmpty)
  }

  @Test("gzip is decompressed, up to the size of any other message")
  func gzip() throws {
    // A put of "a" = 5,000 zero bytes.
    let message: [UInt8] = [
      31, 139, 8, 0, 0, 0, 0, 0, 2, 3, 237, 193, 33, 1, 0, 48, 8, 0, 176, 99, 47, 41, 65, 46, 218,
      16, 155, 20, 184, 109, 63, 58, 167, 30, 0, 0, 0, 0, 112, 110, 1, 159, 87, 17, 199, 142, 19, 0,
      0,
    ]
    func putCompressed(_ bytes: [UInt8], _ grpc: EmbeddedGRPCConnection, coding: String = "gzip")
      throws -> String?
    {
      let id = grpc.openStream("/etcdserverpb.KV/Put", [("grpc-encoding", coding)])
      grpc.send(bytes, on: id, isCompressed: true)
      return try grpc.receive()[id]?.grpcStatus
    }
    let grpc = try EmbeddedGRPCConnection()
    #expect(try putCompressed(message, grpc) == "0")
    #expect(try grpc.port.store.read([[97]]).items.first?.value.count == 5000)
    #expect(try putCompressed(message.dropLast(), grpc) == "3")
    #expect(try putCompressed(message + [0], grpc) == "3")
    #expect(try putCompressed(message, grpc, coding: "identity") == "12")
    #expect(throws: GRPCStatus.self) { try Gzip.decompress(message[...], limit: 5000) }
  }

  @Test("the request size and the progress interval are configurable")
  func settings() throws {
    var settings = EtcdSettings()
    (settings.requestBytes, settings.progress) = (4 << 20, 700)
    var request = ProtobufWriter()
    for name in ["a", "b", "c"] {
      request.write(2) { step in
        step.write(2) {
          $0.write(1, name)
          $0.write(2, value("", size: 1 << 20))
        }
      }
    }
    #expect(
      try EmbeddedGRPCConnection().call("/etcdserverpb.KV/Txn", request.bytes).grpcStatus == "8")
    #expect(
      try EmbeddedGRPCConnection(settings).call("/etcdserverpb.KV/Txn", request.bytes).grpcStatus
        == "0")
    var watch = WatchCreateRequest()
    watch.wantsProgress = true
    #expect(try watch.query(progress: settings.progress).progress == 700)
  }

  @Test("Health/Watch reports the state, and then each change")
  func health() throws {
    let grpc = try EmbeddedGRPCConnection()
    let id = grpc.openStream("/grpc.health.v1.Health/Watch")
    grpc.send([], on: id)
    #expect(try grpc.receive()[id]?.messages == [[8, 1]])
    grpc.advance(seconds: 1)
    #expect(try grpc.receive()[id] == nil)
    grpc.port.leader = nil
    grpc.advance(seconds: 1)
    #expect(try grpc.receive()[id]?.messages == [[8, 2]])
    #expect(try grpc.call("/grpc.health.v1.Health/Check", key("other")).grpcStatus == "5")
  }

  @Test("calls are counted by method and status")
  func statistics() throws {
    let grpc = try EmbeddedGRPCConnection()
    for message in [key("a"), key("b"), []] { _ = try grpc.call("/etcdserverpb.KV/Put", message) }
    let put = try #require(grpc.server.statistics.first { $0.method == "Put" })
    #expect(put.started == 3 && put.latencies.reduce(0, +) == 3)
    #expect(put.handled.map { "\($0.code) \($0.count)" } == ["OK 2", "InvalidArgument 1"])
  }

  @Test("hundreds of watches live on one connection, each with its own events")
  func manyWatches() throws {
    let grpc = try EmbeddedGRPCConnection()
    let streams = (0..<500).map { number in
      let id = grpc.openStream("/etcdserverpb.Watch/Watch")
      var writer = ProtobufWriter()
      writer.write(1) { $0.write(1, "k\(number)") }
      grpc.send(writer.bytes, on: id, isLast: false)
      return id
    }
    #expect(try grpc.receive().count { $0.value.messages.count == 1 } == 500)
    let put = grpc.openStream("/etcdserverpb.KV/Put")
    grpc.send(key("k77"), on: put)
    let responses = try grpc.receive()
    #expect(Set(responses.keys) == [put, streams[77]])
    #expect(responses[streams[77]]?.messages.count == 1)
  }

  @Test("requests that are never finished take bounded memory, which is free again when they end")
  func unfinished() throws {
    let grpc = try EmbeddedGRPCConnection()
    let (path, message) = ("/etcdserverpb.KV/Put", [UInt8](repeating: 0, count: 2_000_000))
    var open = [grpc.openStream(path)]
    while open.count < 100, let id = open.last {
      grpc.send(message, on: id, isLast: false)
      if try grpc.receive()[id]?.grpcStatus == "8" { break }
      open.append(grpc.openStream(path))
    }
    #expect(open.count == Limits.partialRequestBytes / message.count + 1)
    #expect(try grpc.call(path, key("a")).grpcStatus == "0")
    for id in open.dropLast() { grpc.send([], on: id) }
    _ = try grpc.receive()
    #expect(grpc.server.partialRequestBytes == 0)
  }
}
