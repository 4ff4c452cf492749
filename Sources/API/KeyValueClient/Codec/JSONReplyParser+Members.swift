internal import AdminJSON
internal import ClientProtocol
internal import JSONText
internal import RaftTypes

extension JSONReplyParser {
  /// Parses a response from `/v1/cluster/members`.
  static func membership(_ scanner: inout JSONScanner) throws(JSONError) -> MembershipResponse {
    var found: [MembershipResponse.Member] = []
    var isJoint = false
    var isCommitted = false
    var leader: NodeID?
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "members":
        try scanner.beginArray()
        while try scanner.nextElement() { found.append(try member(&scanner)) }
      case "joint": isJoint = try scanner.readBool()
      case "committed": isCommitted = try scanner.readBool()
      case "leader": leader = try NodeID?.readJSON(from: &scanner)
      default: return false
      }
      return true
    }
    return MembershipResponse(
      members: found.sorted { $0.id < $1.id }, isJoint: isJoint, isCommitted: isCommitted,
      leader: leader)
  }

  private static func member(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> MembershipResponse.Member {
    var id: UInt64?
    var status = MemberStatus.learner
    var (peer, client) = ("", "")
    var disk: DiskIncarnation?
    var lag: UInt64?
    var replaces: NodeID?
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "id": id = try scanner.readUInt64()
      // An unrecognized member status from a newer server is treated as non-voting.
      case "standing": status = MemberStatus(rawValue: try scanner.readString()) ?? .learner
      case "peer": peer = try scanner.readString()
      case "client": client = try scanner.readString()
      case "disk": disk = try incarnation(&scanner)
      case "lag": lag = try scanner.readUInt64()
      case "replaces": replaces = try NodeID?.readJSON(from: &scanner)
      default: return false
      }
      return true
    }
    return MembershipResponse.Member(
      id: NodeID(try required(id, "id")), memberStatus: status, peerAddress: peer,
      clientAddress: client, disk: try required(disk, "disk"), lag: lag, replaces: replaces)
  }

  /// Parses the response to `GET /v1/status`.
  static func nodeInfo(_ scanner: inout JSONScanner) throws(JSONError) -> NodeInfoResponse {
    var status: NodeStatus?
    var disk: DiskIncarnation?
    var cluster: ClusterID?
    var (oldest, epochID): (UInt64?, UInt64?)
    var founding: ArraySlice<UInt8>?
    var hasLeader = false
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "oldest_revision": oldest = try scanner.readUInt64()
      case "epoch_id": epochID = try scanner.readUInt64()
      case "founding": founding = try scanner.readBase64()
      case "leader":
        hasLeader = try !scanner.readNull()
        return !hasLeader
      case "node": status = try NodeStatus.readJSON(from: &scanner)
      case "disk": disk = try incarnation(&scanner)
      case "cluster":
        cluster = try scanner.readNull() ? nil : try ClusterID.readJSON(from: &scanner)
      default: return false
      }
      return true
    }
    let known = try required(status, "node")
    var response = NodeInfoResponse(
      id: known.id, disk: try required(disk, "disk"),
      cluster: epochID.flatMap { cluster?.with(epochID: $0) } ?? cluster,
      peerAddress: known.peerAddress, pid: known.pid, oldestRevision: oldest.map { Revision($0) })
    response.lastEntry = known.lastTerm.map { LogPosition(term: $0, index: known.lastIndex) }
    (response.founding, response.hasLeader) = (founding, hasLeader)
    return response
  }

  private static func incarnation(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> DiskIncarnation {
    let start = scanner.offset
    guard let disk = DiskIncarnation(text: try scanner.readString()) else {
      throw .expected("a disk ID", at: start)
    }
    return disk
  }
}
