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
    #expect(try wire.ask("/etcdserverpb.KV/RangeStream", key("a")).grpcStatus == "12")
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
