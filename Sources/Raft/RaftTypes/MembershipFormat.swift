public import BinaryCodec
internal import Determinism

/// The binary encoding of memberships, cluster IDs and snapshot descriptors.
public enum MembershipFormat {
  /// A decoded member count above this limit indicates corruption.
  static let memberLimit = 256
  /// Longest `host:port`, in bytes (a DNS name has at most 253).
  static let addressLimit = 300

  /// Encodes the members in ID order, then the voters, then the outgoing voters if the
  /// configuration is joint.
  public static func encode(_ membership: Membership) -> [UInt8] {
    var writer = ByteWriter()
    write(membership, to: &writer)
    return writer.bytes
  }

  /// Decodes exactly one membership. Rejects voter sets that violate the invariants of `Membership`
  /// or are unsorted, so the encoding is canonical.
  public static func decode(_ bytes: Bytes) throws(BinaryDecodingError) -> Membership {
    var reader = ByteReader(bytes)
    let membership = try readMembership(from: &reader)
    try reader.finish()
    return membership
  }

  /// Appends the encoded membership to `writer`.
  public static func write(_ membership: Membership, to writer: inout ByteWriter) {
    writer.write(UInt32(membership.members.count))
    for member in membership.members.values { write(member, to: &writer) }
    write(membership.voters, to: &writer)
    writer.write(optional: membership.outgoing) { write($1, to: &$0) }
  }

  /// Reads one membership and leaves any remaining bytes in `reader`.
  public static func readMembership(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> Membership {
    let count = try reader.readCount(limit: memberLimit)
    var members = SortedMap<NodeID, Member>()
    for _ in 0..<count {
      let member = try readMember(from: &reader)
      if let last = members.keys.last, member.id <= last {
        throw .inconsistent("member \(member.id) is out of order")
      }
      members[member.id] = member
    }
    let voters = try readNodes(from: &reader)
    let outgoing: [NodeID]? = try reader.readOptional {
      (inner: inout ByteReader) throws(BinaryDecodingError) in try readNodes(from: &inner)
    }
    guard
      let membership = Membership(checking: members, voters: voters, outgoing: outgoing)
    else { throw .inconsistent("invalid membership configuration") }
    return membership
  }

  private static func write(_ plannedRole: PlannedMemberRole, to writer: inout ByteWriter) {
    switch plannedRole {
    case .none: writer.write(UInt8(0))
    case .trial(let replaced):
      writer.write(UInt8(1))
      writer.write(optional: replaced) { $0.write($1.number) }
    case .promotion: writer.write(UInt8(2))
    case .leaving: writer.write(UInt8(3))
    }
  }

  private static func readPlannedRole(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> PlannedMemberRole {
    let code = try reader.readUInt8()
    switch code {
    case 0: return .none
    case 1:
      return .trial(
        replacing: try reader.readOptional {
          (inner: inout ByteReader) throws(BinaryDecodingError) in
          NodeID(try inner.readUInt64())
        })
    case 2: return .promotion
    case 3: return .leaving
    default: throw .unknown("prospect", value: UInt64(code))
    }
  }

  /// Writes the member's ID, disk incarnation, addresses and planned role.
  public static func write(_ member: Member, to writer: inout ByteWriter) {
    writer.write(member.id.number)
    writer.write(member.incarnation.number)
    writer.write(text: member.peerAddress)
    writer.write(text: member.clientAddress)
    write(member.prospect, to: &writer)
  }

  public static func readMember(from reader: inout ByteReader) throws(BinaryDecodingError) -> Member
  {
    Member(
      id: NodeID(try reader.readUInt64()),
      incarnation: DiskIncarnation(try reader.readUInt64()),
      peerAddress: try reader.readText(limit: addressLimit),
      clientAddress: try reader.readText(limit: addressLimit),
      prospect: try readPlannedRole(from: &reader))
  }

  /// Writes a cluster ID as 16 bytes: the cluster number, then the recovery epoch.
  public static func write(_ cluster: ClusterID, to writer: inout ByteWriter) {
    writer.write(cluster.number)
    writer.write(cluster.epochWord)
  }

  public static func readCluster(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> ClusterID {
    ClusterID(try reader.readUInt64(), epoch: try reader.readUInt64())
  }

  /// Writes a log position as 16 bytes: the term, then the index.
  public static func write(_ position: LogPosition, to writer: inout ByteWriter) {
    writer.write(position.term.number)
    writer.write(position.index.number)
  }

  public static func readPosition(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> LogPosition {
    LogPosition(term: Term(try reader.readUInt64()), index: LogIndex(try reader.readUInt64()))
  }

  /// Writes a snapshot descriptor: position, log time, state hash, cluster ID and membership.
  public static func write(_ snapshot: SnapshotDescriptor, to writer: inout ByteWriter) {
    write(snapshot.position, to: &writer)
    writer.write(snapshot.logTime.milliseconds)
    writer.write(snapshot.stateHash)
    write(snapshot.cluster, to: &writer)
    write(snapshot.membership, to: &writer)
  }

  /// Reads a snapshot descriptor. Throws if its membership is invalid.
  public static func readSnapshot(
    from reader: inout ByteReader
  ) throws(BinaryDecodingError) -> SnapshotDescriptor {
    let position = try readPosition(from: &reader)
    let time = LogTime(milliseconds: try reader.readUInt64())
    let hash = try reader.readUInt64()
    let cluster = try readCluster(from: &reader)
    return SnapshotDescriptor(
      position: position, logTime: time, membership: try readMembership(from: &reader),
      cluster: cluster, stateHash: hash)
  }

  private static func write(_ nodes: [NodeID], to writer: inout ByteWriter) {
    writer.write(UInt32(nodes.count))
    for node in nodes { writer.write(node.number) }
  }

  private static func readNodes(from reader: inout ByteReader) throws(BinaryDecodingError)
    -> [NodeID]
  {
    let count = try reader.readCount(limit: memberLimit)
    var nodes: [NodeID] = []
    for _ in 0..<count {
      let node = NodeID(try reader.readUInt64())
      if let last = nodes.last, node <= last {
        throw .inconsistent("\(node) is out of order in the member list")
      }
      nodes.append(node)
    }
    return nodes
  }
}
