internal import AdminJSON
internal import ClientProtocol
internal import JSONText
internal import RaftTypes

extension JSONReplyParser {
  /// Parses the cluster ID and recovery epoch in a response. Throws if the node belongs to no
  /// cluster.
  static func cluster(_ scanner: inout JSONScanner) throws(JSONError) -> ClusterID {
    try epochDocument(&scanner) { _, _ in false }
  }

  /// Parses the response to `GET /v1/cluster/epochs`.
  static func epochReport(_ scanner: inout JSONScanner) throws(JSONError) -> RecoveryEpochReport {
    var node: NodeID?
    var addresses: [RecoveryEpochReport.MemberAddress] = []
    var epochs: [(number: UInt64, id: UInt64, state: RecoveryEpochReport.RecoveryEpochReaction)] =
      []
    let own = try epochDocument(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "node": node = NodeID(try scanner.readUInt64())
      case "members":
        try scanner.beginArray()
        while try scanner.nextElement() { addresses.append(try memberAddress(&scanner)) }
      case "epochs":
        try scanner.beginArray()
        while try scanner.nextElement() { epochs.append(try otherEpoch(&scanner)) }
      default: return false
      }
      return true
    }
    return RecoveryEpochReport(
      cluster: own, node: try required(node, "node"), members: addresses,
      epochs: epochs.compactMap { other in
        own.recovery(epoch: other.number, id: other.id).map {
          RecoveryEpochReport.DetectedRecoveryEpoch($0, other.state)
        }
      })
  }

  private static func epochDocument(
    _ scanner: inout JSONScanner, rest: (String, inout JSONScanner) throws(JSONError) -> Bool
  ) throws(JSONError) -> ClusterID {
    var (found, id): (ClusterID?, UInt64?)
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "cluster": found = try ClusterID.readJSON(from: &scanner)
      case "epoch_id": id = try scanner.readUInt64()
      default: return try rest(name, &scanner)
      }
      return true
    }
    let own = try required(found, "cluster")
    return id.map { own.with(epochID: $0) } ?? own
  }

  private static func memberAddress(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> RecoveryEpochReport.MemberAddress {
    var (id, client): (UInt64?, String?)
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "id": id = try scanner.readUInt64()
      case "client": client = try scanner.readString()
      default: return false
      }
      return true
    }
    return RecoveryEpochReport.MemberAddress(
      id: NodeID(try required(id, "id")), client: try required(client, "client"))
  }

  private static func otherEpoch(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> (
    number: UInt64, id: UInt64, state: RecoveryEpochReport.RecoveryEpochReaction
  ) {
    var (number, id): (UInt64?, UInt64?)
    var state: RecoveryEpochReport.RecoveryEpochReaction?
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "epoch": number = try scanner.readUInt64()
      case "epoch_id": id = try scanner.readUInt64()
      case "state":
        state = RecoveryEpochReport.RecoveryEpochReaction(rawValue: try scanner.readString())
      default: return false
      }
      return true
    }
    return (try required(number, "epoch"), try required(id, "epoch_id"), state ?? .seen)
  }
}
