internal import BinaryCodec
internal import ClientProtocol
internal import RaftTypes

/// One node's reply to a peer's status request.
struct NodeStatusReport: Hashable, Sendable {
  var status: NodeStatus
  let holdsAddress: Bool
  /// The voters that the leader considers up to date. Empty if a follower sent this report.
  let upToDateVoters: [NodeID]
  /// The state of each service address. Nil unless the sender is the leader.
  var addresses: [AddressSummary]?
  /// The sender's wall clock.
  var clock: LogTime?

  /// The body of a status request, from which a 0.4.0 node picks its reply format. This version
  /// ignores the body, because 0.4.0 can read the current format whichever one it requested.
  static let query: Bytes = [3]
  private static let version: UInt8 = 2

  func encoded() -> Bytes {
    var writer = ByteWriter(capacity: 16 + status.encodedSize)
    writer.write(Self.version)
    writer.write(holdsAddress)
    status.write(to: &writer)
    writer.write(UInt32(upToDateVoters.count))
    for voter in upToDateVoters { writer.write(voter.number) }
    let conditions = status.conditions.prefix(Limits.conditions)
    writer.write(UInt32(conditions.count))
    for condition in conditions { condition.write(to: &writer) }
    writer.write(status.makesBackups ?? false)
    writer.write(optional: status.details) { $1.write(to: &$0) }
    writer.write(optional: addresses) { AddressSummary.write($1, to: &$0) }
    writer.write(optional: clock) { $0.write($1.milliseconds) }
    return writer.bytes[...]
  }
}

extension NodeStatusReport {
  init(decoding bytes: Bytes) throws(BinaryDecodingError) {
    var reader = ByteReader(bytes)
    let version = try reader.readUInt8()
    guard version == Self.version else { throw .unknown("report version", value: UInt64(version)) }
    holdsAddress = try reader.readBool()
    status = try NodeStatus(from: &reader)
    var voters: [NodeID] = []
    for _ in 0..<(try reader.readCount(limit: Membership.maxMembers)) {
      voters.append(NodeID(try reader.readUInt64()))
    }
    upToDateVoters = voters
    for _ in 0..<(try reader.readCount(limit: Limits.conditions)) {
      status.conditions.append(try NodeCondition(from: &reader))
    }
    status.makesBackups = try reader.readBool()
    if try reader.readBool() { status.details = try NodeProcessInfo(from: &reader) }
    if try reader.readBool() { addresses = try AddressSummary.readList(from: &reader) }
    if try reader.readBool() { clock = LogTime(milliseconds: try reader.readUInt64()) }
    try reader.finish()
  }
}
