import RaftTypes
import SimulatedStorage
import Testing

@testable import WriteAheadLog

@Suite("Member address overrides")
struct MemberAddressOverridesTests {
  private let moved = MemberAddressOverrides([
    MemberEndpoints(id: NodeID(1), peerAddress: "10.1.0.1:7380", clientAddress: "10.1.0.1:7379"),
    MemberEndpoints(id: NodeID(2), peerAddress: "[fd77::2]:7380", clientAddress: "db2:7379"),
  ])

  @Test("what was written is read, written over and removed")
  func lifecycle() throws {
    let disk = LogFixtures.emptyDisk()
    #expect(try MemberAddressOverrides.read(disk) == nil)
    try moved.write(disk)
    #expect(try MemberAddressOverrides.read(disk) == moved)
    let other = MemberAddressOverrides([moved.places[0]])
    try other.write(disk)
    #expect(try MemberAddressOverrides.read(disk) == other)
    try MemberAddressOverrides.remove(disk)
    try MemberAddressOverrides.remove(disk)
    #expect(try MemberAddressOverrides.read(disk) == nil)
  }

  @Test("a malformed file is rejected with a remedy")
  func malformedFile() throws {
    for text in ["1 a:1", "x a:1 b:1", "1 a:1 b:1 c", "1 \(String(repeating: "a", count: 301)) b"] {
      let disk = LogFixtures.emptyDisk()
      try moved.write(disk)
      disk.setBytes("addresses", Array(text.utf8))
      let thrown = #expect(throws: LogError.self) { try MemberAddressOverrides.read(disk) }
      #expect(thrown.map { "\($0)" }?.contains("kvctl recover address") == true, "\(text)")
    }
  }
}
