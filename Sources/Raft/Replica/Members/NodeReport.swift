internal import BinaryCodec
internal import ClientProtocol
internal import RaftTypes

/// What a node says of itself, and a leader of its followers, when another one puts the cluster's
/// status together.
///
/// Nodes of release 67a7e5d ask with no bytes and answer with the first two fields, whatever they
/// are asked. Who asks with `question` gets the third and the status's remarks as well.
struct NodeReport: Hashable, Sendable {
  let status: NodeStatus
  let holdsAddress: Bool
  /// The voters that keep up, by a leader's word; empty of other nodes, nil of released ones.
  let votersInStep: [NodeID]?

  static let question: Bytes = [1]
  /// From level 4 on; the answer also has `NodeStatus.makesBackups` and `details`.
  static let questionWithBackups: Bytes = [2]

  /// The answer to `question`.
  func answer(to question: Bytes) -> Bytes {
    var writer = ByteWriter(capacity: 16 + status.encodedSize)
    writer.write(Self.version)
    writer.write(holdsAddress)
    status.write(to: &writer)
    if !question.isEmpty {
      let voters = votersInStep ?? []
      writer.write(UInt32(voters.count))
      for voter in voters { writer.write(voter.number) }
      let remarks = status.remarks.prefix(Limits.remarks)
      writer.write(UInt32(remarks.count))
      for remark in remarks { writer.write(text: remark.clipped(to: Limits.remark)) }
    }
    if question == Self.questionWithBackups {
      writer.write(status.makesBackups ?? false)
      status.details?.write(to: &writer)
    }
    return writer.bytes[...]
  }
}

extension NodeReport {
  private static let version: UInt8 = 1

  /// What another node answered.
  init(decoding bytes: Bytes) throws(DecodingFault) {
    var reader = ByteReader(bytes)
    let version = try reader.readUInt8()
    guard version == Self.version else {
      throw .unknown("report version", value: UInt64(version))
    }
    holdsAddress = try reader.readBool()
    var status = try NodeStatus(from: &reader)
    guard reader.remaining > 0 else {
      (self.status, votersInStep) = (status, nil)
      return
    }
    var voters: [NodeID] = []
    for _ in 0..<(try reader.readCount(limit: Membership.most)) {
      voters.append(NodeID(try reader.readUInt64()))
    }
    for _ in 0..<(try reader.readCount(limit: Limits.remarks)) {
      status.remarks.append(try reader.readText(limit: Limits.remark))
    }
    if reader.remaining > 0 { status.makesBackups = try reader.readBool() }
    if reader.remaining > 0 { status.details = try NodeDetails(from: &reader) }
    try reader.finish()
    (self.status, votersInStep) = (status, voters)
  }
}

extension String {
  /// The longest beginning of whole characters that fits.
  fileprivate func clipped(to bytes: Int) -> String {
    var text = self
    while text.utf8.count > bytes { text.removeLast() }
    return text
  }
}
