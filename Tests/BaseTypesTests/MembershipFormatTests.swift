import BinaryCodec
import Determinism
import RaftTypes
import Testing

@Suite("The bytes of memberships")
struct MembershipFormatTests {
  private static func member(_ number: UInt64, _ plannedRole: PlannedMemberRole = .none) -> Member {
    Member(
      id: NodeID(number), incarnation: DiskIncarnation(number * 3), peerAddress: "p\(number):1",
      clientAddress: "c\(number):1", prospect: plannedRole)
  }

  private static func membership(_ random: inout SeededRandom) -> Membership {
    let plannedRoles: [PlannedMemberRole] = [
      .none, .trial(replacing: nil), .trial(replacing: NodeID(random.next())), .promotion, .leaving,
    ]
    let ids = (1...(1 + random.below(7))).map { NodeID($0) }
    let members = ids.map { id in
      (id, member(id.number, plannedRoles[Int(random.below(UInt64(plannedRoles.count)))]))
    }
    func voterSet(_ random: inout SeededRandom) -> [NodeID] {
      let some = ids.filter { _ in random.chance(1, in: 2) }
      return some.isEmpty ? [ids[0]] : some
    }
    let voters = voterSet(&random)
    let outgoing = random.chance(1, in: 2) ? voterSet(&random) : nil
    return Membership(members: SortedMap(members), voters: voters, outgoing: outgoing)
  }

  /// Encodes the members and voter sets without validating them.
  private static func bytes(
    _ members: [Member], voters: [UInt64], outgoing: [UInt64]? = nil
  ) -> [UInt8] {
    var writer = ByteWriter()
    writer.write(UInt32(members.count))
    for member in members { MembershipFormat.write(member, to: &writer) }
    func write(_ nodes: [UInt64], to writer: inout ByteWriter) {
      writer.write(UInt32(nodes.count))
      for node in nodes { writer.write(node) }
    }
    write(voters, to: &writer)
    writer.write(optional: outgoing) { write($1, to: &$0) }
    return writer.bytes
  }

  @Test("memberships round-trip, including planned roles and joint configurations")
  func roundTrip() throws {
    var random = SeededRandom(seed: 1)
    for _ in 0..<2000 {
      let membership = Self.membership(&random)
      #expect(
        try MembershipFormat.decode(MembershipFormat.encode(membership)[...]) == membership)
    }
  }

  @Test("truncated input and trailing bytes are rejected")
  func truncated() {
    var random = SeededRandom(seed: 2)
    for _ in 0..<30 {
      let bytes = MembershipFormat.encode(Self.membership(&random))
      for count in bytes.indices {
        #expect(throws: BinaryDecodingError.self) { try MembershipFormat.decode(bytes[..<count]) }
      }
      #expect(throws: BinaryDecodingError.self) { try MembershipFormat.decode((bytes + [0])[...]) }
    }
  }

  @Test("only the canonical encoding decodes")
  func canonical() throws {
    var random = SeededRandom(seed: 3)
    var rejected = 0
    for _ in 0..<4000 {
      var bytes = MembershipFormat.encode(Self.membership(&random))
      bytes[Int(random.below(UInt64(bytes.count)))] ^= UInt8(1 << random.below(8))
      if let membership = try? MembershipFormat.decode(bytes[...]) {
        #expect(MembershipFormat.encode(membership) == bytes)
      } else {
        rejected += 1
      }
    }
    #expect(rejected > 1000)
  }

  @Test("members and voters that repeat, do not ascend or are not named are refused")
  func invalidMemberLists() throws {
    let (one, two) = (Self.member(1), Self.member(2))
    _ = try MembershipFormat.decode(Self.bytes([one, two], voters: [1, 2])[...])
    for bytes in [
      Self.bytes([two, one], voters: [1]), Self.bytes([one, one], voters: [1]),
      Self.bytes([one, two], voters: [2, 1]), Self.bytes([one, two], voters: [1, 1]),
      Self.bytes([one, two], voters: [3]), Self.bytes([one, two], voters: []),
      Self.bytes([one, two], voters: [1], outgoing: []),
      Self.bytes([one, two], voters: [1], outgoing: [3]), Self.bytes([], voters: []),
    ] {
      #expect(throws: BinaryDecodingError.self) { try MembershipFormat.decode(bytes[...]) }
    }
  }

  @Test("an unknown planned role and an excessive member count are rejected")
  func unknown() {
    var writer = ByteWriter()
    MembershipFormat.write(Self.member(1, .leaving), to: &writer)
    var bytes = writer.bytes
    bytes[bytes.count - 1] = 4
    #expect(throws: BinaryDecodingError.unknown("prospect", value: 4)) {
      var reader = ByteReader(bytes[...])
      _ = try MembershipFormat.readMember(from: &reader)
    }
    #expect(throws: BinaryDecodingError.self) {
      try MembershipFormat.decode([0xff, 0xff, 0xff, 0x7f])
    }
  }
}
