import BinaryCodec
import ClientServices
import Determinism
import JSONText
import NIOCore
import Testing

@testable import EtcdAPI

@Suite("Protobuf and its frames")
struct WireFormatTests {
  @Test("random fields round-trip", arguments: 1...50 as ClosedRange<UInt64>)
  func roundTrip(seed: UInt64) throws {
    var random = SeededRandom(seed: seed)
    var writer = ProtobufWriter()
    var expected: [(Int, UInt64?, Int)] = []
    for _ in 0..<20 {
      let field = Int(random.next() % 100) + 1
      if random.next() % 2 == 0 {
        let number = random.next() >> (random.next() % 64)
        writer.writeElement(field, number)
        expected.append((field, number, 0))
      } else {
        let count = Int(random.next() % 300)
        writer.write(field) { $0.writeElement(1, [UInt8](repeating: 7, count: count)[...]) }
        expected.append((field, nil, count))
      }
    }
    var reader = ProtobufReader(writer.bytes[...])
    for (number, value, count) in expected {
      let field = try #require(try reader.next())
      #expect(field.number == number)
      if let value {
        #expect(try field.uint64() == value)
      } else {
        var inner = ProtobufReader(try field.bytes())
        #expect(try inner.next()?.bytes().count == count)
      }
    }
    #expect(try reader.next() == nil)
  }

  @Test(
    "any bytes are read or refused, and nothing traps", arguments: 1...300 as ClosedRange<UInt64>)
  func randomBytes(seed: UInt64) {
    var random = SeededRandom(seed: seed)
    let bytes = (0..<Int(random.next() % 40)).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    _ = try? TxnRequest(bytes[...])
    _ = try? WatchRequest(bytes[...])
    var transcoder = ProtobufJSONTranscoder(ProtobufWriter(encoded: bytes), .txnRequest)
    _ = try? transcoder.next(limit: .max)
    var decoder = GRPCMessageDecoder()
    decoder.add(bytes)
    _ = try? decoder.next()
  }

  @Test("transaction nesting is limited")
  func depth() {
    var message: [UInt8] = []
    for _ in 0..<100 {
      var writer = ProtobufWriter()
      writer.write(2) { $0.writeElement(4, message[...]) }
      message = writer.bytes
    }
    #expect(throws: GRPCStatus.tooManySteps) { try TxnRequest(message[...]) }
  }

  @Test("the decoder handles split and coalesced messages")
  func frames() throws {
    var decoder = GRPCMessageDecoder()
    let frames: [UInt8] = [0, 0, 0, 0, 2, 8, 9, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 5]
    var messages: [[UInt8]] = []
    for byte in frames {
      decoder.add([byte])
      while let message = try decoder.next() { messages.append(Array(message)) }
    }
    decoder.add(frames)
    while let message = try decoder.next() { messages.append(Array(message)) }
    #expect(messages == [[8, 9], [], [5], [8, 9], [], [5]])
    decoder.add([0, 255, 0, 0, 0])
    #expect(throws: GRPCStatus.self) { try decoder.next() }
  }

  @Test("a message does not keep the rest of the input alive")
  func messageStorage() throws {
    var decoder = GRPCMessageDecoder()
    for _ in 0..<1000 { decoder.add([0, 0, 0, 0, 1, 7]) }
    // A slice's indices and capacity reveal the storage before and after it.
    while let message = try decoder.next() {
      #expect(message == [7] && message.startIndex + message.capacity < 64)
    }
    #expect(decoder.count == 0)
  }

  @Test("a request has only its own token")
  func tokens() {
    var head = GRPCRequestHead(["token": "a"])
    let cases: [(KeyValuePairs<String, String>, Credential?)] = [
      ([:], nil), (["token": "a"], .token([97])), (["token": "b"], .token([98])),
      (["authorization": "Basic b"], .basic([98])), (["authorization": "Bearer c"], .token([99])),
      (["token": "a", "authorization": "b"], .token([97])),
      (["authorization": "b", "token": "a"], .token([97])),
    ]
    for (fields, credential) in cases {
      head.parse(fields)
      #expect(head.credential == credential)
    }
  }

  @Test("a timeout has a unit and eight digits at most")
  func timeout() throws {
    #expect(try GRPCRequestHead(["grpc-timeout": "10S"]).timeout() == 10_000)
    #expect(try GRPCRequestHead(["grpc-timeout": "99999999H"]).timeout() == .max)
    #expect(try GRPCRequestHead(["grpc-timeout": "5n"]).timeout() == 1)
    for text in ["", "S", "10", "-1S", "999999999S", "5x"] {
      #expect(throws: GRPCStatus.self) { try GRPCRequestHead(["grpc-timeout": text]).timeout() }
    }
  }
}

extension GRPCRequestHead {
  fileprivate init(_ fields: KeyValuePairs<String, String>) {
    self.init()
    parse(fields)
  }

  fileprivate mutating func parse(_ fields: KeyValuePairs<String, String>) {
    reset()
    for (name, value) in fields {
      Array(name.utf8).withUnsafeBytes { name in
        Array(value.utf8).withUnsafeBytes { add(name: name, value: $0) }
      }
    }
  }
}
