import BinaryCodec
import ClientConnections
import ClientProtocol
import ClientServices
import KeyValueStore
import NIOHTTP2
import TestTraits
import Testing

@testable import EtcdAPI

@Suite("Large responses and bursts over gRPC")
struct BackpressureTests {
  private let grpc: EmbeddedGRPCConnection
  private let listRequest: [UInt8]

  /// Stores 300 keys with 10 KB values.
  init() throws {
    grpc = try EmbeddedGRPCConnection()
    grpc.growWindow(1 << 30)
    for index in 100..<400 {
      grpc.port.apply(.put(Put(key: bytes("k\(index)"), value: value("v", size: 10_000))))
    }
    listRequest = Self.range("k", "l")
  }

  private static func range(_ key: String, _ end: String = "") -> [UInt8] {
    var writer = ProtobufWriter()
    writer.write(1, key)
    writer.write(2, end)
    return writer.bytes
  }

  private func startCall(_ message: [UInt8], method: String = "Range") -> HTTP2StreamID {
    let id = grpc.openStream("/etcdserverpb.KV/" + method)
    grpc.send(message, on: id)
    return id
  }

  /// Returns a message's field numbers and the bytes of its last length-delimited field.
  private func fields(_ message: some Collection<UInt8>) throws -> (numbers: [Int], last: Bytes) {
    var (reader, numbers, last) = (ProtobufReader(Array(message)[...]), [Int](), Bytes())
    while let field = try reader.next() {
      numbers.append(field.number)
      if case .bytes(let bytes) = field.value { last = bytes }
    }
    return (numbers, last)
  }

  @Test("a range is encoded as the client reads it, from a single revision")
  func chunks() throws {
    let id = startCall(listRequest)
    _ = try grpc.receive()
    #expect(grpc.server.sentBytes <= Limits.chunkBytes)
    grpc.port.apply(.delete(Delete(range: .all)))
    grpc.port.apply(.compact(grpc.port.store.revision))
    for _ in 0..<200 { grpc.port.apply(.timePasses) }
    grpc.growWindow(1 << 30, on: id)
    let response = try #require(try grpc.receive()[id])
    #expect(response.grpcStatus == "0")
    #expect(try fields(response.messages.joined()).numbers.count { $0 == 2 } == 300)
    #expect(grpc.server.group.responses.used == 0 && grpc.server.callBudget.used == 0)
  }

  @Test("unread ranges use bounded memory and do not block small calls", .optimized)
  func unread() throws {
    let lists = (0..<200).map { _ in startCall(listRequest) }
    #expect(try grpc.receive().values.allSatisfy { $0.grpcStatus == nil })
    #expect(grpc.server.sentBytes <= Limits.connectionResponseBytes / 2)
    #expect(try grpc.call("/etcdserverpb.KV/Range", Self.range("k100")).grpcStatus == "0")
    // Reset one stream at a time: NIO's client tracks only its most recent resets, and fails on an
    // in-flight frame for an older one.
    for id in lists.dropLast() {
      grpc.write(.rstStream(.cancel), on: id)
      _ = try grpc.receive()
    }
    grpc.growWindow(1 << 30, on: lists[199])
    #expect(try grpc.receive()[lists[199]]?.grpcStatus == "0")
    #expect(grpc.server.group.responses.used == 0 && grpc.server.services.openContexts == 0)
  }

  @Test("a range that is not read for a minute is reset")
  func stalled() throws {
    let id = startCall(listRequest)
    for _ in 0...Limits.secondsUntilStalled / 10 {
      #expect(grpc.resets.isEmpty)
      _ = try grpc.call("/etcdserverpb.KV/Range", Self.range("none"))
      grpc.advance(seconds: 10)
    }
    _ = try grpc.receive()
    #expect(grpc.resets == [id] && grpc.server.group.responses.used == 0)
  }

  @Test("a small unread response does not use the budget for large responses")
  func smallUnread() throws {
    grpc.write(.settings(.settings([HTTP2Setting(parameter: .initialWindowSize, value: 0)])))
    _ = try grpc.receive()
    #expect(try grpc.call("/etcdserverpb.Lease/LeaseLeases", []).grpcStatus == nil)
    #expect(grpc.server.unsentBytes > 0 && grpc.server.group.responses.used == 0)
  }

  @Test("a sort by value runs off the event loop, even for few keys")
  func sortByValue() throws {
    var request = ProtobufWriter(encoded: Self.range("k100", "k105"))
    request.write(6, Int64(RangeRequest.SortTarget.value.rawValue))
    grpc.port.offloaded = []
    _ = try grpc.call("/etcdserverpb.KV/Range", request.bytes)
    #expect(grpc.port.offloaded?.count == 1)
  }

  @Test("calls wait while their client takes no responses, and none fails", .optimized)
  func burst() throws {
    let grpc = try EmbeddedGRPCConnection()
    grpc.port.apply(.put(Put(key: bytes("k"), value: value("v", size: 10_000))))
    for _ in 0..<8000 { grpc.send(Self.range("k"), on: grpc.openStream("/etcdserverpb.KV/Range")) }
    let early = try grpc.receive().values.compactMap(\.grpcStatus)
    #expect(grpc.server.unsentBytes <= Limits.unsentBytes + 20_000)
    grpc.growWindow(1 << 30)
    let statuses = try early + grpc.receive().values.compactMap(\.grpcStatus)
    #expect(statuses == Array(repeating: "0", count: 8000))
    #expect(grpc.server.unsentBytes == 0)
  }

  @Test("RangeStream has the header, more and count in its last message alone")
  func rangeStream() throws {
    var request = ProtobufWriter(encoded: listRequest)
    request.write(3, Int64(250))
    let id = startCall(request.bytes, method: "RangeStream")
    grpc.growWindow(1 << 30, on: id)
    let response = try #require(try grpc.receive()[id])
    let parts = try response.messages.map { try fields(try fields($0).last).numbers }
    #expect(response.grpcStatus == "0" && parts.joined().count { $0 == 2 } == 250)
    #expect(parts.map { $0.filter { $0 != 2 } } == [[], [], [1, 3, 4]])
    let empty = try grpc.call("/etcdserverpb.KV/RangeStream", Self.range("none"))
    #expect(try empty.messages.map { try fields(try fields($0).last).numbers } == [[1]])
  }

  @Test("large events for many watches are written over several iterations")
  func fanOut() throws {
    let grpc = try EmbeddedGRPCConnection()
    let value = value("v", size: 1_000_000)
    grpc.port.apply(.put(Put(key: bytes("k"), value: value)))
    var create = ProtobufWriter()
    create.write(1) {
      $0.write(1, "k")
      $0.write(3, Int64(1))
    }
    let ids = (0..<5).map { _ in grpc.openStream("/etcdserverpb.Watch/Watch") }
    for id in ids { grpc.send(create.bytes, on: id, isLast: false) }
    _ = try grpc.receive()
    for id in ids + [.rootStream] { grpc.growWindow(16 << 20, on: id) }
    // Each stream had one chunk waiting for its window.
    let bound = Limits.chunkBytesPerIteration + (ids.count + 1) * Limits.chunkBytes
    let output = try grpc.outputBeforePoll()
    #expect(output > 0 && output <= bound)
    let responses = try grpc.receive()
    #expect(ids.allSatisfy { responses[$0]?.messages.first?.count ?? 0 > value.count })
  }

  @Test("a deletion of many large values reaches a watch as one message")
  func largeRevision() throws {
    for index in 400..<900 {
      grpc.port.apply(.put(Put(key: bytes("k\(index)"), value: value("v", size: 10_000))))
    }
    var create = ProtobufWriter()
    create.write(1) {
      $0.append(raw: listRequest)
      $0.write(6, true)
    }
    let id = grpc.openStream("/etcdserverpb.Watch/Watch")
    grpc.send(create.bytes, on: id, isLast: false)
    grpc.growWindow(1 << 30, on: id)
    _ = try grpc.receive()
    _ = startCall(listRequest, method: "DeleteRange")
    let messages = try #require(try grpc.receive()[id]).messages
    #expect(try messages.map { try fields($0).numbers.count { $0 == 11 } } == [800])
  }

  /// Opens a stream with `count` watches that start at revision 1.
  private func watch(_ count: Int) -> HTTP2StreamID {
    var create = ProtobufWriter()
    create.write(1) {
      $0.append(raw: listRequest)
      $0.write(3, Int64(1))
    }
    let id = grpc.openStream("/etcdserverpb.Watch/Watch")
    for _ in 0..<count { grpc.send(create.bytes, on: id, isLast: false) }
    return id
  }

  private func events(on id: HTTP2StreamID) throws -> Int {
    try (grpc.receive()[id]?.messages ?? []).reduce(0) {
      try $0 + fields($1).numbers.count { $0 == 11 }
    }
  }

  @Test("watches that nobody reads take bounded memory, and miss nothing", .optimized)
  func unreadEvents() throws {
    let id = watch(40)
    _ = try grpc.receive()
    #expect((1...Limits.streamEventBytes).contains(grpc.server.group.events.used))
    grpc.growWindow(1 << 30, on: id)
    #expect(try events(on: id) == 40 * 300)
    #expect(grpc.server.group.events.used == 0)
  }

  @Test("a watch stream that nobody reads is reset only when another needs its memory", .optimized)
  func stalledEvents() throws {
    grpc.server.group.events.resize(to: 4 << 20)
    let stalled = watch(1)
    func wait() throws {
      for _ in 0..<4 {
        _ = try grpc.call("/etcdserverpb.KV/Range", Self.range("none"))
        grpc.advance(seconds: 10)
      }
    }
    try wait()
    let reading = watch(1)
    grpc.growWindow(1 << 30, on: reading)
    #expect(try events(on: reading) == 0 && grpc.resets.isEmpty)
    grpc.advance(seconds: 10)
    #expect(try events(on: reading) == 300 && grpc.resets == [stalled])
    #expect(grpc.server.group.events.used == 0)
  }

  @Test("another user's unread events and ranges delay no watch and no range")
  func otherUser() throws {
    let (group, loop) = (grpc.server.group, grpc.server.loop)
    group.resize(memoryShare: 0)
    let unread = [group.events, group.responses].flatMap { budget in
      (0..<50).map { _ in ResponseMemory(budget, group.accounts[.user("noisy")]) }
    }
    for memory in unread { memory.reserve(Limits.eventPageBytes, on: loop) {} }
    defer { for memory in unread { memory.release() } }
    let watches = watch(3)
    grpc.growWindow(1 << 30, on: watches)
    #expect(try events(on: watches) == 3 * 300)
    let lists = (0..<2).map { _ in startCall(listRequest) }
    for id in lists { grpc.growWindow(1 << 30, on: id) }
    #expect(try grpc.receive().values.map(\.grpcStatus) == ["0", "0"] && grpc.resets.isEmpty)
  }

  @Test("work starts in order, and what exceeds the capacity runs alone")
  func admission() {
    let admission = WeightedSemaphore(capacity: 10)
    let permits = [6, 20, 1, 4, 6].map(WeightedSemaphore.Permit.init)
    var started: [Int] = []
    for (index, permit) in permits.enumerated() {
      admission.acquire(permit) { started.append(index) }
    }
    admission.release(permits[2])
    #expect(started == [0])
    admission.release(permits[0])
    #expect(started == [0, 1])
    admission.release(permits[1])
    #expect(started == [0, 1, 3, 4] && admission.used == 10)
  }
}
