import BinaryCodec
import ClientProtocol
import ClientServices
import KeyValueStore
import NIOHTTP2
import TestTraits
import Testing

@testable import EtcdAPI

@Suite("Large responses and bursts over gRPC")
struct BackpressureTests {
  private let wire: Wire
  private let list: [UInt8]

  /// 300 keys of 10 KB.
  init() throws {
    wire = try Wire()
    wire.allow(1 << 30)
    for index in 100..<400 {
      wire.port.apply(.put(Put(key: bytes("k\(index)"), value: value("v", size: 10_000))))
    }
    list = Self.range("k", "l")
  }

  private static func range(_ key: String, _ end: String = "") -> [UInt8] {
    var writer = FieldWriter()
    writer.write(1, key)
    writer.write(2, end)
    return writer.bytes
  }

  private func begin(_ message: [UInt8], method: String = "Range") -> HTTP2StreamID {
    let id = wire.begin("/etcdserverpb.KV/" + method)
    wire.send(message, on: id)
    return id
  }

  /// The numbers of a message's fields, and the bytes of the last that has any.
  private func fields(_ message: some Collection<UInt8>) throws -> (numbers: [Int], last: Bytes) {
    var (reader, numbers, last) = (FieldReader(Array(message)[...]), [Int](), Bytes())
    while let field = try reader.next() {
      numbers.append(field.number)
      if case .bytes(let bytes) = field.value { last = bytes }
    }
    return (numbers, last)
  }

  @Test("a list is encoded as the client takes it, and shows one revision whatever follows")
  func chunks() throws {
    let id = begin(list)
    _ = try wire.hear()
    #expect(wire.server.sentBytes <= Limits.chunkBytes)
    wire.port.apply(.delete(Delete(range: .all)))
    wire.port.apply(.compact(wire.port.store.revision))
    for _ in 0..<200 { wire.port.apply(.timePasses) }
    wire.allow(1 << 30, on: id)
    let answer = try #require(try wire.hear()[id])
    #expect(answer.grpcStatus == "0")
    #expect(try fields(answer.messages.joined()).numbers.count { $0 == 2 } == 300)
    #expect(wire.server.responses.used == 0 && wire.server.calls.used == 0)
  }

  @Test("lists that nobody reads take bounded memory, and small calls pass them", .optimized)
  func unread() throws {
    let lists = (0..<200).map { _ in begin(list) }
    #expect(try wire.hear().values.allSatisfy { $0.grpcStatus == nil })
    #expect(wire.server.sentBytes <= Limits.connectionResponseBytes / 2)
    #expect(try wire.ask("/etcdserverpb.KV/Range", Self.range("k100")).grpcStatus == "0")
    // One at a time: NIO's client remembers only its last few resets, and fails on a frame that
    // crossed an older one.
    for id in lists.dropLast() {
      wire.write(.rstStream(.cancel), on: id)
      _ = try wire.hear()
    }
    wire.allow(1 << 30, on: lists[199])
    #expect(try wire.hear()[lists[199]]?.grpcStatus == "0")
    #expect(wire.server.responses.used == 0 && wire.server.services.openContexts == 0)
  }

  @Test("a client that takes nothing for a minute loses its list")
  func stalled() throws {
    let id = begin(list)
    for _ in 0...Limits.secondsUntilStalled / 10 {
      #expect(wire.resets.isEmpty)
      _ = try wire.ask("/etcdserverpb.KV/Range", Self.range("none"))
      wire.pass(seconds: 10)
    }
    _ = try wire.hear()
    #expect(wire.resets == [id] && wire.server.responses.used == 0)
  }

  @Test("a small response that nobody reads keeps no share of the memory for large ones")
  func smallUnread() throws {
    wire.write(.settings(.settings([HTTP2Setting(parameter: .initialWindowSize, value: 0)])))
    _ = try wire.hear()
    #expect(try wire.ask("/etcdserverpb.Lease/LeaseLeases", []).grpcStatus == nil)
    #expect(wire.server.unsentBytes > 0 && wire.server.responses.used == 0)
  }

  @Test("a sort by value leaves the event loop, however few keys there are")
  func sortByValue() throws {
    var request = FieldWriter(encoded: Self.range("k100", "k102"))
    request.write(6, Int64(RangeRequest.Target.value.rawValue))
    wire.port.offloaded = []
    _ = try wire.ask("/etcdserverpb.KV/Range", request.bytes)
    #expect(wire.port.offloaded?.count == 1)
  }

  @Test("calls wait while their client takes no responses, and none fails", .optimized)
  func burst() throws {
    let wire = try Wire()
    wire.port.apply(.put(Put(key: bytes("k"), value: value("v", size: 10_000))))
    for _ in 0..<8000 { wire.send(Self.range("k"), on: wire.begin("/etcdserverpb.KV/Range")) }
    let early = try wire.hear().values.compactMap(\.grpcStatus)
    #expect(wire.server.unsentBytes <= Limits.unsentBytes + 20_000)
    wire.allow(1 << 30)
    let statuses = try early + wire.hear().values.compactMap(\.grpcStatus)
    #expect(statuses == Array(repeating: "0", count: 8000))
    #expect(wire.server.unsentBytes == 0)
  }

  @Test("RangeStream has the header, more and count in its last message alone")
  func rangeStream() throws {
    var request = FieldWriter(encoded: list)
    request.write(3, Int64(250))
    let id = begin(request.bytes, method: "RangeStream")
    wire.allow(1 << 30, on: id)
    let answer = try #require(try wire.hear()[id])
    let parts = try answer.messages.map { try fields(try fields($0).last).numbers }
    #expect(answer.grpcStatus == "0" && parts.joined().count { $0 == 2 } == 250)
    #expect(parts.map { $0.filter { $0 != 2 } } == [[], [], [1, 3, 4]])
    let empty = try wire.ask("/etcdserverpb.KV/RangeStream", Self.range("none"))
    #expect(try empty.messages.map { try fields(try fields($0).last).numbers } == [[1]])
  }

  @Test("a deletion of many large values reaches a watch as one message")
  func largeRevision() throws {
    for index in 400..<900 {
      wire.port.apply(.put(Put(key: bytes("k\(index)"), value: value("v", size: 10_000))))
    }
    var create = FieldWriter()
    create.write(1) {
      $0.append(raw: list)
      $0.write(6, true)
    }
    let id = wire.begin("/etcdserverpb.Watch/Watch")
    wire.send(create.bytes, on: id, isLast: false)
    wire.allow(1 << 30, on: id)
    _ = try wire.hear()
    _ = begin(list, method: "DeleteRange")
    let messages = try #require(try wire.hear()[id]).messages
    #expect(try messages.map { try fields($0).numbers.count { $0 == 11 } } == [800])
  }

  /// A stream with so many watches of the whole history.
  private func watch(_ count: Int) -> HTTP2StreamID {
    var create = FieldWriter()
    create.write(1) {
      $0.append(raw: list)
      $0.write(3, Int64(1))
    }
    let id = wire.begin("/etcdserverpb.Watch/Watch")
    for _ in 0..<count { wire.send(create.bytes, on: id, isLast: false) }
    return id
  }

  private func events(on id: HTTP2StreamID) throws -> Int {
    try (wire.hear()[id]?.messages ?? []).reduce(0) {
      try $0 + fields($1).numbers.count { $0 == 11 }
    }
  }

  @Test("watches that nobody reads take bounded memory, and miss nothing", .optimized)
  func unreadEvents() throws {
    let id = watch(40)
    _ = try wire.hear()
    #expect((1...Limits.streamEventBytes).contains(wire.server.events.used))
    wire.allow(1 << 30, on: id)
    #expect(try events(on: id) == 40 * 300)
    #expect(wire.server.events.used == 0)
  }

  @Test("a watch stream that nobody reads is reset only when another needs its memory", .optimized)
  func stalledEvents() throws {
    wire.server.events = Admission(capacity: 4 << 20)
    let stalled = watch(1)
    func wait() throws {
      for _ in 0..<4 {
        _ = try wire.ask("/etcdserverpb.KV/Range", Self.range("none"))
        wire.pass(seconds: 10)
      }
    }
    try wait()
    let reading = watch(1)
    wire.allow(1 << 30, on: reading)
    #expect(try events(on: reading) == 0 && wire.resets.isEmpty)
    wire.pass(seconds: 10)
    #expect(try events(on: reading) == 300 && wire.resets == [stalled])
    #expect(wire.server.events.used == 0)
  }

  @Test("work starts in order, and what exceeds the capacity runs alone")
  func admission() {
    let admission = Admission(capacity: 10)
    let permits = [6, 20, 1, 4, 6].map(Admission.Permit.init)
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
