import ClientProtocol
import ClientServices
import KeyValueStore
import NIOHTTP2
import Testing

@testable import EtcdAPI

@Suite("Draining a gRPC connection")
struct GRPCDrainTests {
  private let grpc: EmbeddedGRPCConnection

  init() throws { grpc = try EmbeddedGRPCConnection() }

  private func start(_ path: String, lease: UInt64 = 0, _ headers: [(String, String)] = [])
    -> HTTP2StreamID
  {
    var writer = ProtobufWriter()
    writer.write(1, "a")
    if lease > 0 {
      grpc.port.apply(.lease(.grant(id: LeaseID(lease), timeToLive: 60_000)))
      writer.write(2, lease)
    }
    let id = grpc.openStream(path, headers)
    grpc.send(writer.bytes, on: id)
    return id
  }

  private func drain(isOverdue: Bool = false) -> DrainProgress {
    grpc.serverConnection.drain(isOverdue: isOverdue)
  }

  private func keyCount() throws -> Int {
    try grpc.port.store.read(RangeQuery(range: .all)).items.count
  }

  @Test("a call that crosses the first GOAWAY is served, and the second GOAWAY names it")
  func crossingCall() throws {
    #expect(drain() == .waitingForClient)
    let id = start("/etcdserverpb.KV/Put")
    #expect(try grpc.receive()[id]?.grpcStatus == "0")
    #expect(grpc.goAways == [.maxID, id])
    #expect(drain() == .waitingForClient)
    _ = try grpc.receive()
    #expect(drain() == .finished)
  }

  @Test("a call after the last stream is not applied")
  func lateCall() throws {
    let unfinished = grpc.openStream("/etcdserverpb.KV/Put")
    _ = try grpc.receive()
    #expect(drain(isOverdue: true) == .waitingForClient)
    _ = start("/etcdserverpb.KV/Put")
    _ = try grpc.receive()
    #expect(try grpc.goAways == [.maxID, unfinished] && keyCount() == 0)
  }

  @Test("streams end as unavailable", arguments: ["Watch/Watch", "Lease/LeaseKeepAlive"])
  func streams(method: String) throws {
    let id = grpc.openStream("/etcdserverpb.\(method)")
    _ = try grpc.receive()
    _ = drain(isOverdue: method == "Lease/LeaseKeepAlive")
    #expect(try grpc.receive()[id]?.grpcStatus == "14")
  }

  @Test("a renewal whose message crosses the drain is answered")
  func singleRenewal() throws {
    grpc.port.apply(.lease(.grant(id: LeaseID(7), timeToLive: 60_000)))
    let id = grpc.openStream("/etcdserverpb.Lease/LeaseKeepAlive")
    _ = try grpc.receive()
    #expect(drain() == .waitingForClient)
    var writer = ProtobufWriter()
    writer.write(1, UInt64(7))
    grpc.send(writer.bytes, on: id)
    #expect(try grpc.receive()[id]?.grpcStatus == "0")
  }

  @Test(
    "a waiter is made to repeat its call, and stays queued meanwhile",
    arguments: ["/v3lockpb.Lock/Lock", "/v3electionpb.Election/Campaign"], [true, false])
  func waiter(path: String, isClientV3: Bool) throws {
    _ = start(path, lease: 1)
    let id = start(path, lease: 2, isClientV3 ? [("client-api-version", "3.5")] : [])
    #expect(try grpc.receive()[id] == nil)
    _ = drain()
    let message = try grpc.receive()[id]?.grpcMessage
    #expect(isClientV3 ? message == "there is no connection available" : grpc.resets == [id])
    grpc.advance(seconds: 4)
    #expect(try keyCount() == 2)
    grpc.advance(seconds: 2)
    #expect(try keyCount() == 1)
  }
}
