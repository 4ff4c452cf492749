import BinaryCodec
import Testing

@testable import ClientProtocol

@Suite("Conditions that other nodes send")
struct NodeConditionTests {
  @Test(
    "the prefixes and users that 0.4.0 names are dropped",
    arguments: [
      (
        "reports that 'acme;/' is at 95 % of its quota",
        "reports that a quota is at least 90 % used"
      ),
      (
        "is at its memory.limit; the largest prefix is 'acme/', with 9 MiB of keys",
        "is at its memory.limit"
      ),
      (
        "rejects requests at its limit on watches; user acme has the most",
        "rejects requests at its limit on watches"
      ),
      ("has a full disk; free some space", "has a full disk; free some space"),
    ])
  func names(sent: String, shown: String) throws {
    var writer = ByteWriter(capacity: 128)
    NodeCondition(.budgetExhausted, sent).write(to: &writer)
    var reader = ByteReader(writer.bytes[...])
    #expect(try NodeCondition(from: &reader).message == shown)
  }
}
