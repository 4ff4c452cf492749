internal import BinaryCodec
internal import ClientProtocol
internal import RaftTypes

/// One node's reply to a peer's status request.
///
/// The request selects the format. The first release (67a7e5d) sends an empty request, and its
/// replies contain only `status` and `holdsAddress`.
struct NodeStatusReport: Hashable, Sendable {
  var status: NodeStatus
  let holdsAddress: Bool
  /// The voters that the leader considers up to date. Empty if a follower sent this report. Nil if
  /// the sender runs the first release (67a7e5d), which lacks this field.
  let upToDateVoters: [NodeID]?
  /// Nil except from a leader at feature level 6 or above.
  var addresses: [AddressSummary]?
  /// The sender's wall clock. Nil below feature level 6.
  var clock: LogTime?

  /// Requests `upToDateVoters` and the remarks.
  static let query: Bytes = [1]
  /// Also requests `NodeStatus.makesBackups` and `NodeStatus.details`.
  static let queryWithBackups: Bytes = [2]
  /// Requests everything, with conditions in place of remarks.
  static let queryWithConditions: Bytes = [3]

  static func query(at level: FeatureLevel) -> Bytes {
    level >= .nodeConditions
      ? queryWithConditions : level > FeatureLevel(3) ? queryWithBackups : query
  }

  /// Encodes the fields that `query` requests.
  func encoded(for query: Bytes) -> Bytes {
    let hasConditions = query == Self.queryWithConditions
    var writer = ByteWriter(capacity: 16 + status.encodedSize)
    writer.write(hasConditions ? Self.versionWithConditions : Self.version)
    writer.write(holdsAddress)
    status.write(to: &writer)
    guard !query.isEmpty else { return writer.bytes[...] }
    let voters = upToDateVoters ?? []
    writer.write(UInt32(voters.count))
    for voter in voters { writer.write(voter.number) }
    if hasConditions {
      writeConditions(to: &writer)
    } else {
      let warnings = ReleasedRemarks.remarks(for: status.conditions).prefix(Limits.warnings)
      writer.write(UInt32(warnings.count))
      for warning in warnings { writer.write(text: warning.clipped(to: Limits.warningBytes)) }
    }
    if query == Self.queryWithBackups {
      writer.write(status.makesBackups ?? false)
      status.details?.write(to: &writer)
    }
    return writer.bytes[...]
  }

  private func writeConditions(to writer: inout ByteWriter) {
    let conditions = status.conditions.prefix(Limits.conditions)
    writer.write(UInt32(conditions.count))
    for condition in conditions { condition.write(to: &writer) }
    writer.write(status.makesBackups ?? false)
    writer.write(optional: status.details) { $1.writeFields(to: &$0) }
    writer.write(optional: addresses) { AddressSummary.write($1, to: &$0) }
    writer.write(optional: clock) { $0.write($1.milliseconds) }
  }
}

extension NodeStatusReport {
  private static let version: UInt8 = 1
  private static let versionWithConditions: UInt8 = 2

  init(decoding bytes: Bytes) throws(BinaryDecodingError) {
    var reader = ByteReader(bytes)
    let version = try reader.readUInt8()
    guard version == Self.version || version == Self.versionWithConditions else {
      throw .unknown("report version", value: UInt64(version))
    }
    holdsAddress = try reader.readBool()
    status = try NodeStatus(from: &reader)
    guard reader.remaining > 0 || version != Self.version else {
      upToDateVoters = nil
      return
    }
    var voters: [NodeID] = []
    for _ in 0..<(try reader.readCount(limit: Membership.most)) {
      voters.append(NodeID(try reader.readUInt64()))
    }
    upToDateVoters = voters
    if version == Self.version {
      try readRemarks(from: &reader)
    } else {
      try readConditions(from: &reader)
    }
    try reader.finish()
  }

  private mutating func readRemarks(from reader: inout ByteReader) throws(BinaryDecodingError) {
    for _ in 0..<(try reader.readCount(limit: Limits.warnings)) {
      let remark = try reader.readText(limit: Limits.warningBytes)
      status.conditions.append(ReleasedRemarks.condition(for: remark))
    }
    if reader.remaining > 0 { status.makesBackups = try reader.readBool() }
    if reader.remaining > 0 { status.details = try NodeProcessInfo(from: &reader) }
  }

  private mutating func readConditions(from reader: inout ByteReader) throws(BinaryDecodingError) {
    for _ in 0..<(try reader.readCount(limit: Limits.conditions)) {
      status.conditions.append(try NodeCondition(from: &reader))
    }
    status.makesBackups = try reader.readBool()
    if try reader.readBool() { status.details = try NodeProcessInfo(fieldsFrom: &reader) }
    if try reader.readBool() { addresses = try AddressSummary.readList(from: &reader) }
    if try reader.readBool() { clock = LogTime(milliseconds: try reader.readUInt64()) }
  }
}
