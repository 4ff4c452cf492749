import RaftTypes
import Testing

@testable import WriteAheadLog

@Suite("Member address overrides")
struct MovedMembersTests {
  private let moved = MovedMembers([
    MemberEndpoints(id: NodeID(1), peerAddress: "10.1.0.1:7380", clientAddress: "10.1.0.1:7379"),
    MemberEndpoints(id: NodeID(2), peerAddress: "[fd77::2]:7380", clientAddress: "db2:7379"),
  ])

  @Test("what was written is read, written over and removed")
  func lifecycle() throws {
    let disk = CrashableDisk()
    #expect(try MovedMembers.read(disk) == nil)
    try moved.write(disk)
    #expect(try MovedMembers.read(disk) == moved)
    let other = MovedMembers([moved.places[0]])
    try other.write(disk)
    #expect(try MovedMembers.read(disk) == other)
    try MovedMembers.remove(disk)
    try MovedMembers.remove(disk)
    #expect(try MovedMembers.read(disk) == nil)
  }

  @Test("a malformed file is rejected with a remedy")
  func malformedFile() throws {
    for text in ["1 a:1", "x a:1 b:1", "1 a:1 b:1 c", "1 \(String(repeating: "a", count: 301)) b"] {
      let disk = CrashableDisk()
      try moved.write(disk)
      disk.setBytes("addresses", Array(text.utf8))
      let thrown = #expect(throws: LogError.self) { try MovedMembers.read(disk) }
      #expect(thrown.map { "\($0)" }?.contains("kvctl recover address") == true, "\(text)")
    }
  }
}
