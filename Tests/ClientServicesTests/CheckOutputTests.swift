import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import NetworkTypes
import RaftTypes
import Testing

@Suite("The output of a failed check")
struct CheckOutputTests {
  @Test("it reaches the node that responds, which removes it for a user without the role root")
  func redaction() throws {
    var health = ServiceHealth(.failing, "the program failed with exit status 2")
    (health.output, health.blocksTakeover) = ("secret", true)
    let address = try #require(IPAddress("10.0.0.1"))
    let candidate = ServiceAddressOverview.Candidate(
      node: NodeID(1), isDrained: false, reportAgeMilliseconds: 0,
      health: SortedMap([(address, health)]))
    let overview = ServiceAddressOverview(lines: [], candidates: [candidate])
    var writer = ByteWriter()
    ServiceAddressResponse.overview(overview).write(to: &writer)
    var reader = ByteReader(writer.bytes[...])
    let decoded = try ServiceAddressResponse(from: &reader)
    #expect(decoded == .overview(overview))
    health.output = ""
    #expect(overview.redacted(readable: [.all]).candidates.map { $0.health[address] } == [health])
  }
}
