internal import ClientProtocol
internal import JSONText
internal import RaftTypes

extension JSONReplyParser {
  /// Parses the response to `GET /v1/cluster`.
  static func clusterStatus(_ scanner: inout JSONScanner) throws(JSONError) -> ClusterStatus {
    var status = ClusterStatus(
      cluster: ClusterID(0, epoch: 0), term: .zero, leader: nil, revision: Revision(0), vip: nil,
      nodes: [], canLose: 0, level: .first, newestLevel: .first)
    var epochID: UInt64?
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "cluster": status.cluster = try clusterID(&scanner)
      case "epoch_id": epochID = try scanner.readUInt64()
      case "term": status.term = Term(try scanner.readUInt64())
      case "leader": status.leader = try optionalNode(&scanner)
      case "revision": status.revision = Revision(try scanner.readUInt64())
      case "vip": status.vip = try virtualAddress(&scanner)
      case "can_lose": status.canLose = try scanner.readInt()
      case "level": status.level = try level(&scanner)
      case "newest_level": status.newestLevel = try level(&scanner)
      case "behind_newest_level":
        try scanner.beginArray()
        while try scanner.nextElement() {
          status.behindNewest.append(NodeID(try scanner.readUInt64()))
        }
      case "nodes":
        try scanner.beginArray()
        while try scanner.nextElement() { status.nodes.append(try node(&scanner)) }
      case "joint_voters":
        status.jointVoters = try array(&scanner) { scanner throws(JSONError) in
          try array(&scanner) { scanner throws(JSONError) in NodeID(try scanner.readUInt64()) }
        }
      case "addresses": status.addresses = try array(&scanner, of: addressSummary)
      default: return false
      }
      return true
    }
    if let epochID { status.cluster = status.cluster.with(epochID: epochID) }
    status.nodes.sort { $0.id < $1.id }
    return status
  }

  static func level(_ scanner: inout JSONScanner) throws(JSONError) -> FeatureLevel {
    let start = scanner.offset
    guard let code = UInt8(exactly: try scanner.readUInt64()) else {
      throw .expected("a feature level", at: start)
    }
    return FeatureLevel(code)
  }

  static func clusterID(_ scanner: inout JSONScanner) throws(JSONError) -> ClusterID {
    let start = scanner.offset
    guard let cluster = ClusterID(text: try scanner.readString()) else {
      throw .expected("a cluster id", at: start)
    }
    return cluster
  }

  static func optionalNode(_ scanner: inout JSONScanner) throws(JSONError) -> NodeID? {
    try scanner.readNull() ? nil : NodeID(try scanner.readUInt64())
  }

  private static func virtualAddress(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> VirtualAddressStatus? {
    if try scanner.readNull() { return nil }
    var vip = VirtualAddressStatus(address: "", holder: nil)
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "address": vip.address = try scanner.readString()
      case "holder": vip.holder = try optionalNode(&scanner)
      default: return false
      }
      return true
    }
    return vip
  }

  static func node(_ scanner: inout JSONScanner) throws(JSONError) -> NodeStatus {
    var node = NodeStatus(
      id: NodeID(0), pid: 0, clientAddress: "", peerAddress: "", role: .unknown, term: .zero,
      lastIndex: .zero, commitIndex: .zero, appliedIndex: .zero, snapshotIndex: .zero,
      stateHash: 0, revision: Revision(0), keys: 0, diskBytes: 0, reachable: false)
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "id": node.id = NodeID(try scanner.readUInt64())
      case "pid": node.pid = UInt32(clamping: try scanner.readUInt64())
      case "client": node.clientAddress = try scanner.readString()
      case "peer": node.peerAddress = try scanner.readString()
      // An unrecognized role from a newer server maps to `.unknown`.
      case "role": node.role = NodeStatus.Role(rawValue: try scanner.readString()) ?? .unknown
      case "standing":
        node.memberStatus = MemberStatus(rawValue: try scanner.readString()) ?? .learner
      case "term": node.term = Term(try scanner.readUInt64())
      case "last_index": node.lastIndex = LogIndex(try scanner.readUInt64())
      case "commit_index": node.commitIndex = LogIndex(try scanner.readUInt64())
      case "applied_index": node.appliedIndex = LogIndex(try scanner.readUInt64())
      case "snapshot_index": node.snapshotIndex = LogIndex(try scanner.readUInt64())
      case "state_hash": node.stateHash = try hexadecimal(&scanner)
      case "revision": node.revision = Revision(try scanner.readUInt64())
      case "keys": node.keys = try scanner.readUInt64()
      case "disk_bytes": node.diskBytes = try scanner.readUInt64()
      case "reachable": node.reachable = try scanner.readBool()
      case "backups": node.makesBackups = try scanner.readBool()
      case "last_term": node.lastTerm = Term(try scanner.readUInt64())
      case "conditions": node.conditions = try array(&scanner, of: nodeCondition)
      default: return try detail(name, into: &node.details, &scanner)
      }
      return true
    }
    return node
  }

  private static func detail(
    _ name: String, into found: inout NodeProcessInfo?, _ scanner: inout JSONScanner
  ) throws(JSONError) -> Bool {
    guard let field = NodeInfoField.named(name) else { return false }
    let text =
      field.kind == .string
      ? try scanner.readString() : String(decoding: try scanner.skipValue(), as: UTF8.self)
    var details = found ?? NodeProcessInfo()
    field.write(&details, text)
    found = details
    return true
  }

  private static func nodeCondition(_ scanner: inout JSONScanner) throws(JSONError) -> NodeCondition
  {
    var (code, message) = (HealthCode.other, "")
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "code": code = HealthCode(name: try scanner.readString())
      case "message": message = try scanner.readString()
      default: return false
      }
      return true
    }
    return NodeCondition(code, message)
  }

  /// Parses the response to `GET /v1/status/checks`.
  static func hostChecks(_ scanner: inout JSONScanner) throws(JSONError) -> [HostCheck] {
    var checks: [HostCheck] = []
    try members(&scanner) { name, scanner throws(JSONError) in
      if name == "checks" { checks = try array(&scanner, of: hostCheck) }
      return name == "checks"
    }
    return checks
  }

  private static func hostCheck(_ scanner: inout JSONScanner) throws(JSONError) -> HostCheck {
    var check = HostCheck("", "")
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "name": check.name = try scanner.readString()
      case "result": check.result = .init(rawValue: try scanner.readString()) ?? .note
      case "code": check.code = HealthCode(name: try scanner.readString())
      case "peer": check.peer = try optionalNode(&scanner)
      case "message": check.message = try scanner.readString()
      default: return false
      }
      return true
    }
    return check
  }

  private static func addressSummary(
    _ scanner: inout JSONScanner
  ) throws(JSONError) -> AddressSummary {
    var summary = AddressSummary()
    try members(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "address": summary.address = try scanner.readString()
      case "name": summary.name = try scanner.readString()
      case "state": summary.state = .init(rawValue: try scanner.readString()) ?? .unknown
      case "problem": summary.problem = try scanner.readString()
      case "holder": summary.holder = try optionalNode(&scanner)
      case "standby": summary.hasStandby = try scanner.readBool()
      case "backends": summary.backends = try scanner.readUInt64()
      case "failed_backends": summary.failedBackends = try scanner.readUInt64()
      default: return false
      }
      return true
    }
    return summary
  }

  private static func hexadecimal(_ scanner: inout JSONScanner) throws(JSONError) -> UInt64 {
    let start = scanner.offset
    guard let number = UInt64(try scanner.readString(), radix: 16) else {
      throw .expected("hexadecimal digits", at: start)
    }
    return number
  }
}

extension ClusterID {
  /// Parses the format of `description`: `number.epoch`, with the number in hexadecimal.
  package init?(text: String) {
    let parts = text.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count == 2, let number = UInt64(parts[0], radix: 16), let epoch = UInt64(parts[1])
    else { return nil }
    self.init(number, epoch: epoch)
  }
}
