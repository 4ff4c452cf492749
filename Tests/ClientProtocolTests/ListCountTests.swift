import BinaryCodec
import Testing

@testable import ClientProtocol

@Suite("Counts of decoded lists")
struct ListCountTests {
  private func expectRejection<Value>(
    after prefix: [UInt8], limit: Int, _ decode: (inout ByteReader) throws -> Value
  ) {
    var writer = ByteWriter()
    writer.write(UInt32(limit + 1))
    var reader = ByteReader((prefix + writer.bytes)[...])
    #expect(throws: BinaryDecodingError.tooLong(length: limit + 1, limit: limit)) {
      try decode(&reader)
    }
  }

  @Test("a count above the limit is rejected before the first element is read")
  func counts() {
    func zeros(_ count: Int) -> [UInt8] { Array(repeating: 0, count: count) }
    expectRejection(after: zeros(10), limit: Limits.users) { try AuthView(from: &$0) }
    expectRejection(after: zeros(14), limit: Limits.roles) { try AuthView(from: &$0) }
    expectRejection(after: [1] + zeros(23), limit: Limits.pageItems) { try LeaseView(from: &$0) }
    for prefix in [[], [1] + zeros(12)] {
      expectRejection(after: prefix, limit: Limits.pageItems) { try [RevisionEvents](from: &$0) }
    }
  }
}
