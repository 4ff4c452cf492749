import BinaryCodec
import ClientProtocol
import Determinism
import RaftTypes
import Testing

@Suite("The ID of a forwarded write")
struct ForwardedWriteIDTests {
  private let id = ForwardedWriteID(node: NodeID(1), run: 2, term: Term(3), sequence: 4)

  @Test("the ID follows the flags")
  func layout() {
    let fields: [UInt8] = (1...4).flatMap { [$0, 0, 0, 0, 0, 0, 0, 0] }
    #expect(Command.forwarded([1, 2, 9], as: id).map(Array.init) == [1, 18] + fields + [9])
    #expect(Command.forwarded([1, 0], as: id) == nil)
  }

  @Test("inserting an ID and a caller equals encoding them, and needs level 5")
  func insertion() throws {
    var samples = SampleGenerator(seed: 1)
    for _ in 0..<100 {
      var command = samples.command()
      let plain = command.encoded()[...]
      let forwarded = try #require(Command.forwarded(plain, as: id))
      let signed = Command.signed(forwarded, by: .cluster)
      (command.forwardedID, command.caller) = (id, .cluster)
      #expect(try Command(decoding: signed) == command && signed == command.encoded()[...])
      #expect(ForwardedWriteID(of: plain) == nil && ForwardedWriteID(of: signed) == id)
      #expect(Command.isPlainPut(forwarded) == Command.isPlainPut(plain))
      #expect(command.level == FeatureLevel(5))
    }
  }

  @Test("both readers agree on mutated input, and a truncated ID is not read")
  func mutated() throws {
    var random = SeededRandom(seed: 2)
    let original = try #require(Command.forwarded(Command(.timePasses).encoded()[...], as: id))
    for _ in 0..<1000 {
      var bytes = original
      bytes[Int(random.below(UInt64(bytes.count)))] = UInt8(random.below(256))
      #expect(ForwardedWriteID(of: bytes.prefix(Int(random.below(34)))) == nil)
      guard let command = try? Command(decoding: bytes) else { continue }
      #expect(command.forwardedID == ForwardedWriteID(of: bytes))
    }
  }
}
