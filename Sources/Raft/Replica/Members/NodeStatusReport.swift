internal import BinaryCodec
internal import ClientProtocol
internal import RaftTypes

/// One node's reply to a peer's status request.
///
/// The format depends on the version. The first release (67a7e5d) sends an empty request, and its
/// replies contain only `status` and `holdsAddress`. Later releases send `query` as the request
/// body, which also requests `upToDateVoters` and the status warnings.
struct NodeStatusReport: Hashable, Sendable {
  let status: NodeStatus
  let holdsAddress: Bool
  /// The voters that the leader considers up to date. Empty if a follower sent this report. Nil if
  /// the sender runs the first release (67a7e5d), which lacks this field.
  let upToDateVoters: [NodeID]?

  static let query: Bytes = [1]
  /// The status request body used at feature level 4 and above. It also requests
  /// `NodeStatus.makesBackups` and `NodeStatus.details`.
  static let queryWithBackups: Bytes = [2]

  /// Encodes the fields that `query` requests.
  func encoded(for query: Bytes) -> Bytes {
    var writer = ByteWriter(capacity: 16 + status.encodedSize)
    writer.write(Self.version)
    writer.write(holdsAddress)
    status.write(to: &writer)
    if !query.isEmpty {
      let voters = upToDateVoters ?? []
      writer.write(UInt32(voters.count))
      for voter in voters { writer.write(voter.number) }
      let warnings = status.remarks.prefix(Limits.warnings)
      writer.write(UInt32(warnings.count))
      for warning in warnings { writer.write(text: warning.clipped(to: Limits.warningBytes)) }
    }
    if query == Self.queryWithBackups {
      writer.write(status.makesBackups ?? false)
      status.details?.write(to: &writer)
    }
    return writer.bytes[...]
  }
}

extension NodeStatusReport {
  private static let version: UInt8 = 1

  init(decoding bytes: Bytes) throws(BinaryDecodingError) {
    var reader = ByteReader(bytes)
    let version = try reader.readUInt8()
    guard version == Self.version else {
      throw .unknown("report version", value: UInt64(version))
    }
    holdsAddress = try reader.readBool()
    var status = try NodeStatus(from: &reader)
    guard reader.remaining > 0 else {
      (self.status, upToDateVoters) = (status, nil)
      return
    }
    var voters: [NodeID] = []
    for _ in 0..<(try reader.readCount(limit: Membership.most)) {
      voters.append(NodeID(try reader.readUInt64()))
    }
    for _ in 0..<(try reader.readCount(limit: Limits.warnings)) {
      status.remarks.append(try reader.readText(limit: Limits.warningBytes))
    }
    if reader.remaining > 0 { status.makesBackups = try reader.readBool() }
    if reader.remaining > 0 { status.details = try NodeProcessInfo(from: &reader) }
    try reader.finish()
    (self.status, upToDateVoters) = (status, voters)
  }
}
