import BinaryCodec
import Determinism
import JSONText
import NIOCore
import NIOHPACK
import Testing

@testable import EtcdAPI

@Suite("Protobuf and its frames")
struct WireTests {
  @Test("whatever is written is read back", arguments: 1...50 as ClosedRange<UInt64>)
  func roundTrip(seed: UInt64) throws {
    var dice = Dice(seed: seed)
    var writer = FieldWriter()
    var expected: [(Int, UInt64?, Int)] = []
    for _ in 0..<20 {
      let field = Int(dice.next() % 100) + 1
      if dice.next() % 2 == 0 {
        let number = dice.next() >> (dice.next() % 64)
        writer.writeElement(field, number)
        expected.append((field, number, 0))
      } else {
        let count = Int(dice.next() % 300)
        writer.write(field) { $0.writeElement(1, [UInt8](repeating: 7, count: count)[...]) }
        expected.append((field, nil, count))
      }
    }
    var reader = FieldReader(writer.bytes[...])
    for (number, value, count) in expected {
      let field = try #require(try reader.next())
      #expect(field.number == number)
      if let value {
        #expect(try field.uint64() == value)
      } else {
        var inner = FieldReader(try field.bytes())
        #expect(try inner.next()?.bytes().count == count)
      }
    }
    #expect(try reader.next() == nil)
  }

  @Test(
    "any bytes are read or refused, and nothing traps", arguments: 1...300 as ClosedRange<UInt64>)
  func noise(seed: UInt64) {
    var dice = Dice(seed: seed)
    let bytes = (0..<Int(dice.next() % 40)).map { _ in UInt8(truncatingIfNeeded: dice.next()) }
    _ = try? TxnRequest(bytes[...])
    _ = try? WatchRequest(bytes[...])
    var json = JSONWriter()
    try? MessageForm.txnRequest.write(bytes[...], to: &json)
    var decoder = MessageDecoder()
    decoder.add(ByteBuffer(bytes: bytes))
    _ = try? decoder.next()
  }

  @Test("transactions within transactions have an end")
  func depth() {
    var message: [UInt8] = []
    for _ in 0..<100 {
      var writer = FieldWriter()
      writer.write(2) { $0.writeElement(4, message[...]) }
      message = writer.bytes
    }
    #expect(throws: Status.tooManySteps) { try TxnRequest(message[...]) }
  }

  @Test("messages come in pieces, and several in one")
  func frames() throws {
    var decoder = MessageDecoder()
    let frames: [UInt8] = [0, 0, 0, 0, 2, 8, 9, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 5]
    var messages: [[UInt8]] = []
    for byte in frames {
      decoder.add(ByteBuffer(bytes: [byte]))
      while let message = try decoder.next() { messages.append(Array(message)) }
    }
    decoder.add(ByteBuffer(bytes: frames))
    while let message = try decoder.next() { messages.append(Array(message)) }
    #expect(messages == [[8, 9], [], [5], [8, 9], [], [5]])
    decoder.add(ByteBuffer(bytes: [0, 255, 0, 0, 0]))
    #expect(throws: Status.self) { try decoder.next() }
  }

  @Test("a timeout has a unit and eight digits at most")
  func timeout() throws {
    #expect(try GRPCRequestHead(["grpc-timeout": "10S"]).timeout() == 10_000)
    #expect(try GRPCRequestHead(["grpc-timeout": "99999999H"]).timeout() == .max)
    #expect(try GRPCRequestHead(["grpc-timeout": "5n"]).timeout() == 1)
    for text in ["", "S", "10", "-1S", "999999999S", "5x"] {
      #expect(throws: Status.self) { try GRPCRequestHead(["grpc-timeout": text]).timeout() }
    }
  }
}
